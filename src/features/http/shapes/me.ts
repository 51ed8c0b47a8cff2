/** The JSON of /v1/me. */
export interface Me {
  readonly user: string;
  /** False if no login was required. */
  readonly hasPassword: boolean;
  /** Names of commands. A subcommand is written as "command|subcommand". */
  readonly commands: readonly string[];
}
