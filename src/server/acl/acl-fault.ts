/** The reasons why ACL SETUSER refuses a rule. Most texts are Redis's (ACLSetUserStringError). */

export type AclFault =
  | 'unknown-command'
  | 'syntax'
  | 'after-all-keys'
  | 'after-all-channels'
  | 'no-such-password'
  | 'bad-hash'
  | 'argument-of-subcommand';

const texts: Readonly<Record<AclFault, string>> = {
  'unknown-command': 'Unknown command or category name in ACL',
  syntax: 'Syntax error',
  'after-all-keys':
    "Adding a pattern after the * pattern is redundant. To restrict the user's keys, put " +
    "'resetkeys' before it",
  'after-all-channels':
    "Adding a pattern after the * pattern is redundant. To restrict the user's channels, put " +
    "'resetchannels' before it",
  'no-such-password': 'The password you are trying to remove from the user does not exist',
  'bad-hash':
    'The password hash must be exactly 64 characters and contain only lowercase hexadecimal ' +
    'characters',
  'argument-of-subcommand': 'Allowing first-arg of a subcommand is not supported',
};

export function faultText(fault: AclFault): string {
  return texts[fault];
}

/** Returns whether the text contains white space or a zero byte (Redis: ACLStringHasSpaces). */
export function hasSpaces(text: string): boolean {
  return /[ \t\n\v\f\r\0]/.test(text);
}
