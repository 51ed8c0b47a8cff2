/** The response of /v1/me. */

/** The user who made the request, and what that user may do. */
export interface Me {
  readonly user: string;
  /** False if no login was required. */
  readonly hasPassword: boolean;
  /** The commands that the user may run. A subcommand is written as `command|subcommand`. */
  readonly commands: readonly string[];
  /** The value types that the node supports, as TYPE reports them. */
  readonly types: readonly string[];
}
