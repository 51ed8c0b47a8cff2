/** The seeds of the checks of caching. `SEEDS=17` runs one seed, and `SEEDS=1-2000` a range. */
import { byTier } from '../tiers/by-tier.js';

const range = process.env.SEEDS ?? `1-${byTier({ usual: 30, full: 2000 })}`;
const [first = 1, last = first] = range.split('-').map(Number);

export const seeds = Array.from({ length: last - first + 1 }, (_, nth) => first + nth);
