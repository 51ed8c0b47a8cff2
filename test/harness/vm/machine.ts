/**
 * A container in the guest that stands in for one of the production guide's machines. It boots its
 * own systemd, and has its own users, address and copy of the guest's files.
 */
import { type Invocation, quote, Shell } from '../processes/shell.js';
import { cloneDir, eventually, type Guest } from './guest.js';
import { guestAddresses } from './images.js';

/** systemd-nspawn exits with this code when its container reboots. */
const rebootCode = 133;

export class Machine extends Shell<string> {
  readonly address: string;
  readonly name: string;
  private readonly dir: string;

  constructor(
    private readonly guest: Guest,
    number: number,
  ) {
    super();
    this.address = `10.0.0.1${number}`;
    this.name = `machine${number}`;
    this.dir = `/srv/${this.name}`;
  }

  /** Boots the machine from a fresh disk. The guest routes its traffic. */
  async create(): Promise<void> {
    const { name, dir, address } = this;
    const layers = `lowerdir=/,upperdir=${dir}/changes,workdir=${dir}/work`;
    const container = [
      `--boot --directory ${dir}/tree --machine ${name}`,
      `--network-namespace-path /run/netns/${name}`,
      '--keep-unit --register no --console passive --link-journal no --resolv-conf off',
      '--bind-ro /srv/package',
    ];
    await this.guest.run(`sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.eth0.proxy_arp=1
      ip netns add ${name}
      ip link add ${name} up type veth peer eth0 netns ${name}
      ip route add ${address} dev ${name}
      ip -n ${name} link set lo up
      ip -n ${name} link set eth0 up
      ip -n ${name} address add ${address}/32 dev eth0
      ip -n ${name} route add default via ${guestAddresses[0]} dev eth0 onlink
      mkdir -p ${dir}/{changes,work,tree}
      mount -t overlay -o ${layers} overlay ${dir}/tree
      cd ${dir}/tree
      rm -rf etc/fstab etc/machine-id var/log/journal/*
      systemd-id128 new > etc/machine-id
      systemctl --quiet --root . mask ssh.service systemd-networkd{,-wait-online}.service
      systemd-run --quiet --collect --unit ${name} \\
        -p Type=notify -p Delegate=yes -p KillMode=mixed \\
        -p RestartForceExitStatus=${rebootCode} systemd-nspawn ${container.join(' ')}`);
    await this.untilBooted();
  }

  /** Kills all of the machine's processes at once, and discards its disk. */
  async destroy(): Promise<void> {
    const { name, dir } = this;
    await this.guest.run(`ip link delete ${name}; kill -KILL ${this.init}`);
    await this.guest.until(`! systemctl status ${name}`);
    await this.guest.run(`umount --recursive ${dir}/tree; rm -r ${dir}; ip netns delete ${name}`);
  }

  async reboot(): Promise<void> {
    const restarts = () => this.guest.run(`systemctl show --value -p NRestarts ${this.name}`);
    const before = await restarts();
    // The delay lets this command return before the shutdown kills it.
    await this.run('systemd-run -q --on-active 1 --timer-property AccuracySec=1 systemctl reboot');
    await eventually(`${this.name} to reboot`, async () => (await restarts()) !== before || null);
    await this.untilBooted();
  }

  /** A shell expression for the process ID of the machine's systemd, or nothing if it is down. */
  private get init(): string {
    return `"$(pgrep -x systemd --cgroup /system.slice/${this.name}.service/payload/init.scope)"`;
  }

  private async untilBooted(): Promise<void> {
    await this.until('systemctl is-active multi-user.target');
  }

  protected invocationOf(script: string, input?: string): Invocation {
    const inside = quote(`set -eo pipefail; cd ${cloneDir}\n${script}`);
    return this.guest.invocationOf(`nsenter --all -t ${this.init} bash -c ${inside}`, input);
  }

  protected poll(what: string, probe: () => Promise<string>): Promise<string> {
    return eventually(what, probe);
  }
}
