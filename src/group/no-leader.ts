/** The end of the error that a node without a leader gives. The console recognizes it. */
export const noLeaderReason = 'no leader is known';
