/** Implements `tgcache-node setup`, which writes a node's files and starts its service. */
import { existsSync } from 'node:fs';
import { FreshSetup } from './fresh-setup.js';
import {
  type Machine,
  refusal,
  type SetupOperator,
  type SetupRequest,
  type SetupResult,
} from './machine.js';
import { RepeatedSetup } from './repeated-setup.js';
import { Service } from './service.js';

export class Setup {
  readonly service: Service;

  constructor(
    private readonly machine: Machine,
    private readonly operator: SetupOperator,
  ) {
    this.service = new Service(machine.paths, machine.run);
  }

  dryRun(request: SetupRequest): Promise<void> {
    return new FreshSetup(this.machine, this.operator, this.service, request).dryRun();
  }

  /** Throws CommandError, or TgError BAD_CONFIG if an existing file is invalid. */
  async run(request: SetupRequest): Promise<SetupResult> {
    const { machine, operator, service } = this;
    service.requireAccess();
    if (existsSync(machine.paths.config)) {
      return new RepeatedSetup(machine, operator, service, request).run();
    }
    if (request.replacesSecrets) throw refusal("this machine isn't set up yet");
    const token = await new FreshSetup(machine, operator, service, request).run();
    return { token, hasStarted: true };
  }
}
