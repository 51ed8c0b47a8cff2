/** The JSON of /v1/me. */
export interface Me {
  readonly user: string;
  /** False if no login was required. */
  readonly hasPassword: boolean;
  /** Names of commands. A subcommand is written as "command|subcommand". */
  readonly commands: readonly string[];
  /** The types of values, as in the reply of TYPE. Missing at nodes of 0.4.0. */
  readonly types?: readonly string[];
}
