/** Reads the setting `storage` for those that open a data directory. */
import type { Settings } from '../settings/settings.js';
import type { Layout } from '../storage/layout.js';

/** Returns undefined if `storage` is not set, so that a directory keeps its layout. */
export function wantedLayout(settings: Settings): Layout | undefined {
  return settings.isGiven('storage') ? (settings.get('storage') as Layout) : undefined;
}
