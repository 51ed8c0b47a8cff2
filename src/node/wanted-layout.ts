/**
 * Turns the `storage` setting into the layout with which a data directory should be opened. The
 * layout says whether the log and snapshots are kept in LevelDB or in plain files.
 */
import type { Settings } from '../settings/settings.js';
import type { Layout } from '../storage/layout.js';

/** Returns undefined if `storage` is not set, so that a directory keeps its layout. */
export function wantedLayout(settings: Settings): Layout | undefined {
  return settings.isGiven('storage') ? (settings.get('storage') as Layout) : undefined;
}
