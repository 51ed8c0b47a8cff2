/**
 * The nodes' errors that the library recognizes by their text, because their codes are shared with
 * other errors. The server imports them from here, as the library can't import server code.
 * Released libraries match them too, so don't reword them.
 */

/** For a TGCACHE ONCE write. The library doesn't resend it. */
export const fullDiskOnceError =
  'TRYAGAIN the cluster is out of disk space for this command; it was not executed';

/** Follows the name of a command that the cluster's level doesn't allow yet. */
export const tooNewPhrase = 'is for clusters whose nodes all';

/**
 * After one of these errors, a node accepts no more commands on the connection. It answers those
 * that it has accepted and then closes it, so the others were never executed.
 */
export const closingErrors = {
  stuck: 'CLUSTERDOWN the disk of this node does not keep up: send the command to another node',
  wrongData:
    'CLUSTERDOWN the data of this node needs repair; the command was not executed: ' +
    'use another node',
  logged:
    'UNCERTAIN leadership was lost after the command was logged; it may or may not take effect',
  unlogged: 'TRYAGAIN leadership changed before the command was logged',
  forwarded:
    'UNCERTAIN the leader was lost after the command was sent to it; it may or may not take effect',
  unforwarded: 'TRYAGAIN no leader took the command in time; it was not executed',
} as const;
