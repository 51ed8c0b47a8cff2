/**
 * Stand-ins for machines on one network, inside a sandbox. Each has a directory for its files, its
 * own addresses and hosts file, and scripts in place of sudo, systemctl and the user database.
 */
import { rootVariable } from '../../../src/admin/setup/machine-paths.js';
import { Sandbox, type Variables } from '../../harness/deployment/sandbox.js';
import { type Outcome, quote } from '../../harness/processes/shell.js';

/** Runs what the unit names, with the unit's secrets. */
const systemctl = `
isActive() { [ -e node.pid ] && [ ! -e node.exit ]; }
case "$*" in
  daemon-reload) ;;
  'is-active tgcache') isActive ;;
  'enable --now tgcache' | 'start tgcache')
    isActive && exit
    rm -f node.pid node.exit
    set -a; . etc/tgcache/secrets
    command=$(sed -n 's/^ExecStart=//p' etc/systemd/system/tgcache.service | sed 's| /etc| etc|')
    {
      trap '' HUP
      setsid $command & echo $! >node.pid
      code=0; wait $! || code=$?; echo $code >node.exit
    } </dev/null >>node.log 2>&1 &
    until [ -e node.pid ]; do sleep 0.1; done ;;
  'is-failed tgcache') [ -e node.exit ] && [ $(cat node.exit) != 0 ] ;;
  'restart tgcache')
    if isActive; then "$0" stop tgcache; fi
    "$0" start tgcache ;;
  'stop tgcache' | 'disable --now tgcache' | 'kill --signal KILL tgcache')
    isActive || exit 0
    kill -$([ $1 = kill ] && echo KILL || echo TERM) $(cat node.pid)
    while isActive; do sleep 0.1; done ;;
  *) echo "unexpected: systemctl $*" >&2; exit 1 ;;
esac`;

const standIns = {
  systemctl,
  useradd: 'echo "$*" >>users',
  id: 'grep -qs tgcache users && echo $UID',
};

/** Opens a sandbox with a switch, on which its own address is 10.0.0.254. */
export async function openNetwork(): Promise<Sandbox> {
  const box = await Sandbox.open();
  for (const [name, script] of Object.entries(standIns)) {
    box.write(`bin/${name}`, `#!/bin/bash -eu\ncd "$${rootVariable}"\n${script}\n`, 0o755);
  }
  box.write('bin/sudo', '#!/bin/sh\nexec "$@"\n', 0o755);
  await box.run(`mount -t tmpfs run /run
    ip link add switch up type bridge
    ip address add 10.0.0.254/24 dev switch`);
  return box;
}

export class Machine {
  readonly name: string;
  readonly root: string;

  /** Its addresses are 10.0.0.NUMBER and fd00::NUMBER. */
  private constructor(
    private readonly box: Sandbox,
    readonly number: number,
  ) {
    this.name = `machine${number}`;
    this.root = `${box.dir}/${this.name}`;
  }

  static async create(box: Sandbox, number: number, hosts = ''): Promise<Machine> {
    const machine = new Machine(box, number);
    const { name, root } = machine;
    box.write(`${name}/etc/hosts`, `127.0.0.1 localhost\n${hosts}\n`);
    await box.run(`mkdir -p ${root}/{run/systemd/system,usr/local/bin,var/lib}
      touch ${root}/usr/local/bin/{node,tgcache-node}
      ip netns add ${name}
      ip link add ${name} up master switch type veth peer eth0 netns ${name}`);
    await machine.run(`ip link set lo up; ip link set eth0 up
      ip address add 10.0.0.${number}/24 dev eth0
      ip address add fd00::${number}/64 dev eth0 nodad`);
    return machine;
  }

  /** Runs a script, in which /etc and /var/lib stand for the machine's own directories. */
  attempt(script: string, env: Variables = {}): Promise<Outcome> {
    return this.box.attempt(this.wrap(script), { ...env, [rootVariable]: this.root });
  }

  run(script: string, env: Variables = {}): Promise<string> {
    return this.box.run(this.wrap(script), { ...env, [rootVariable]: this.root });
  }

  until(script: string): Promise<string> {
    return this.box.until(this.wrap(script), { [rootVariable]: this.root });
  }

  withOwnPaths(text: string): string {
    return text.replace(/(?<=^|[\s"'=])\/(etc|var\/lib)\//gm, `${this.root}/$1/`);
  }

  /** Drops all packets to the machine, without any sign that it is gone. */
  async unplug(): Promise<void> {
    // Peers keep its link address, since a failed ARP request would fail their connections early.
    const link = await this.run("ip -brief link show eth0 | awk '{ print $3 }'");
    await this.box.run(`ip link set ${this.name} nomaster
      for machine in $(ls /run/netns); do
        nsenter --net=/run/netns/$machine \\
          ip neighbor replace 10.0.0.${this.number} lladdr ${link} dev eth0 nud permanent
      done`);
  }

  private wrap(script: string): string {
    const inside = `mount --bind ${this.root}/etc/hosts /etc/hosts\n${this.withOwnPaths(script)}`;
    const enter = `nsenter --net=/run/netns/${this.name} unshare --mount`;
    return `${enter} bash -eo pipefail -c ${quote(inside)}`;
  }
}
