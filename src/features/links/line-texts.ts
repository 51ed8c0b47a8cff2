/**
 * The error messages that explain why two clusters exchange no keys under a prefix (see lines.ts),
 * and what the operator can do about it.
 */
import type { Reason } from './lines.js';

export function reasonText(reason: Reason, prefix: string, source: string, reader: string): string {
  const [keys, there, here] = [`'${prefix}'`, `'${source}'`, `'${reader}'`];
  const replace = `replace the keys of ${here} by those of ${there}`;
  const restart = `To ${replace}, remove all its links and readers, and add this one with REPLACE`;
  switch (reason) {
    case 'pending':
      return (
        `the cluster ${there} has no home for ${keys} yet, as its own link is pending: see LINK ` +
        'LIST there. If all links wait for each other, take over with FORCE where the keys are'
      );
    case 'unlinked':
      return (
        `the cluster ${there} does not share ${keys} with ${here}, so no keys are copied: remove ` +
        `this link in ${here}, or add one in ${there} if that is to be the copy. ${restart}`
      );
    case 'line':
      return (
        `the keys under ${keys} in ${there} and ${here} belong to different lineages, so none ` +
        `are copied: remove the link in ${here}, or add it again with REPLACE to ${replace}`
      );
    case 'stranger':
      return (
        `the keys under ${keys} in ${there} and ${here} have different homes and no common ` +
        `lineage, so none are copied: remove the link in ${here}. ${restart}`
      );
    case 'tie':
      return (
        `the clusters ${there} and ${here} know different homes of ${keys}, and neither is the ` +
        'later one, so no keys are copied: take over with FORCE where the keys are to stay'
      );
  }
}

/** Explains the first refused prefix and counts the others. Returns null if none was refused. */
export function refusedText(
  refused: Readonly<Record<string, Reason>>,
  source: string,
  reader: string,
): string | null {
  const [first, ...others] = Object.entries(refused);
  if (first === undefined) return null;
  const more = others.length === 0 ? '' : ` (other prefixes that are refused: ${others.length})`;
  return reasonText(first[1], first[0], source, reader) + more;
}

/** Explains why a link takes no keys from a source that has been restored or recovered. */
export function replacedText(source: string): string {
  return (
    `the cluster '${source}' was restored or recovered, so the keys here may be newer than its ` +
    'own. To keep them, take over with FORCE. To discard them, run LINK COPY'
  );
}
