/**
 * An expected failure of a command. The operator sees a one-line message and an exit code, but no
 * stack trace.
 */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  /**
   * Exit codes: 1 if the command failed, 2 if the command line or the configuration is wrong, 3 if
   * it is unsafe to continue.
   */
  constructor(
    message: string,
    readonly exitCode: 1 | 2 | 3 = 1,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
