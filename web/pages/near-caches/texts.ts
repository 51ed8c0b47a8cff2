/** Texts for applications with near caches, and for their statistics. */
import type {
  NearApplication,
  NearReads,
} from '../../../src/features/inspection/shapes/near-caches.js';
import { keyText } from '../../data/bytes.js';
import { count, plural } from '../../data/format.js';

export const titleOf = ({ name, address }: NearApplication) =>
  name || (address === null ? 'unnamed' : 'unknown library');
export const keysOf = ({ keys, isAbout }: NearApplication) =>
  `${isAbout ? 'about ' : ''}${count(keys)}`;
/** Returns 100% only if the share is exactly 1. */
export const percent = (share: number) =>
  `${share < 1 ? Math.min(99, Math.round(share * 100)) : 100}%`;
export const within = (ms: number) => `${count(Math.ceil(ms) || 1)} ms`;
/** Rounds to three digits, so that the number does not change all the time. */
export const round = (value: number) => Number(value.toPrecision(3));
export const readsOf = ({ perSecond }: NearReads) =>
  `of ${plural(round(perSecond), 'read')} per second`;
/** Keys outside of folders are counted under an empty name. */
export const folderText = (folder: string) => (folder === '' ? 'others' : keyText(folder));
export const prefixText = (prefix: string) => (prefix === '' ? 'all keys' : keyText(prefix));
