/** Users, their rights, and the effect of changes on their connections, at one node. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { countWrites, parkedAt, restartWith } from '../../harness/scenario/situations.js';
import { ask, logIn, plain } from '../../harness/scenario/users.js';

let node: ScenarioNode;
let admin: RespPipe;
const open = () => node.pipe();

beforeEach(async () => {
  node = await startNode();
  admin = await open();
});

async function hasEnded(pipe: RespPipe): Promise<boolean> {
  return pipe.ask([['PING']]).then(
    () => false,
    () => true,
  );
}

describe('users', () => {
  it('are created, described and deleted', async () => {
    expect(
      await ask(
        admin,
        'ACL WHOAMI',
        'ACL LIST',
        'ACL SETUSER bob on nopass ~a* %R~b &c +@read (~z +set)',
        'ACL LIST',
        'ACL GETUSER bob',
        'ACL USERS',
        'ACL DELUSER bob nobody',
        'ACL USERS',
        'ACL GETUSER bob',
      ),
    ).toEqual([
      'default',
      '[user default on nopass sanitize-payload ~* &* +@all]',
      '+OK',
      '[user bob on nopass sanitize-payload ~a* %R~b resetchannels &c -@all +@read ' +
        '(~z resetchannels -@all +set) user default on nopass sanitize-payload ~* &* +@all]',
      '[flags [on nopass sanitize-payload] passwords [] commands -@all +@read keys ~a* %R~b ' +
        'channels &c selectors [[commands -@all +set keys ~z channels ]]]',
      '[bob default]',
      ':1',
      '[default]',
      '',
    ]);
  });

  it('can have rules for commands of Redis that do not exist here', async () => {
    expect(await ask(admin, 'ACL SETUSER bob -@all +xinfo +config|get +eval -asking')).toEqual([
      '+OK',
    ]);
    const [described, hashes] = await ask(admin, 'ACL GETUSER bob', 'ACL CAT hash');
    expect(described).toContain('commands -@all +xinfo +config|get +eval -asking keys');
    expect(hashes).toContain('hset');
  });

  it('have selectors with patterns of any bytes', async () => {
    // In UTF-8, the last byte of an a with a grave accent is a no-break space if it is read alone.
    const pattern = '~voil\u00c3\u00a0';
    expect(await ask(admin, `ACL SETUSER bob (${pattern} +get)`)).toEqual(['+OK']);
    const [described] = await ask(admin, 'ACL LIST');
    expect(described).toContain(`(${pattern} resetchannels`);
  });

  it('are not changed if one of the rules is invalid', async () => {
    const [first, second] = await ask(admin, 'ACL SETUSER bob on +get nope', 'ACL GETUSER bob');
    expect(first).toBe("-ERR Error in ACL SETUSER modifier 'nope': Syntax error");
    expect(second).toBe('');
  });

  it('keep all changes that many clients make at once', async () => {
    const clients = await Promise.all(Array.from({ length: 20 }, () => open()));
    await Promise.all(clients.map((client, at) => ask(client, `ACL SETUSER bob ~k${at}`)));
    const [reply] = await ask(admin, 'ACL GETUSER bob');
    for (const at of clients.keys()) expect(reply).toMatch(new RegExp(`~k${at}( |$)`));
  });

  it('are changed without reading all others', async () => {
    await ask(admin, 'ACL SETUSER bob on nopass ~a*');
    const read = vi.spyOn(node.parts.sharedSettings, 'clusterSettings');
    const changes = ['ACL SETUSER eve on nopass', 'ACL SETUSER bob ~b*', 'CONFIG SET maxkeys 100'];
    expect(await ask(admin, ...changes)).toEqual(['+OK', '+OK', '+OK']);
    expect(read.mock.calls.filter(([prefix]) => prefix === 'user:')).toEqual([]);
    expect(await ask(admin, 'ACL USERS')).toEqual(['[bob default eve]']);
  });
});

describe('authentication', () => {
  const wrong = '-WRONGPASS invalid username-password pair or user is disabled.';

  it('of users, with AUTH and with HELLO', async () => {
    await ask(admin, 'ACL SETUSER bob on >pw +@all', 'ACL SETUSER eve >pw +@all');
    const client = await open();
    expect(
      await ask(client, 'AUTH bob no', 'AUTH eve pw', 'AUTH nobody pw', 'HELLO 2 AUTH bob no'),
    ).toEqual([wrong, wrong, wrong, wrong]);
    expect(await ask(client, 'ACL WHOAMI', 'AUTH bob pw', 'ACL WHOAMI')).toEqual([
      'default',
      '+OK',
      'bob',
    ]);
    const [, who, reset, again] = await ask(
      await open(),
      'HELLO 2 AUTH bob pw SETNAME me',
      'ACL WHOAMI',
      'RESET',
      'ACL WHOAMI',
    );
    expect([who, reset, again]).toEqual(['bob', '+RESET', 'default']);
    const [list] = await ask(client, 'CLIENT INFO');
    expect(list).toMatch(/ user=bob /);
  });

  it('is required when the default user has a password or is disabled', async () => {
    await ask(admin, 'ACL SETUSER default >pw');
    const client = await open();
    expect(await ask(client, 'PING', 'AUTH no', 'AUTH pw', 'PING')).toEqual([
      '-NOAUTH Authentication required.',
      wrong,
      '+OK',
      '+PONG',
    ]);
    // As in Redis, clients that are logged in stay connected.
    expect(await ask(admin, 'ACL SETUSER default off', 'PING')).toEqual(['+OK', '+PONG']);
    expect(await ask(await open(), 'AUTH pw', 'PING')).toEqual([
      wrong,
      '-NOAUTH Authentication required.',
    ]);
  });

  it('works with any characters in requirepass, set by a file or by a client', async () => {
    // A configuration file contains text, while clients send bytes.
    await restartWith(node, { requirepass: 'gr\u00fcn' });
    const bytes = 'gr\u00c3\u00bcn';
    const client = await open();
    expect(await ask(client, `AUTH ${bytes}`, 'CONFIG GET requirepass')).toEqual([
      '+OK',
      `[requirepass ${bytes}]`,
    ]);
    expect(await ask(client, `CONFIG SET requirepass ${bytes}${bytes}`)).toEqual(['+OK']);
    expect(node.settings.get('requirepass')).toBe('gr\u00fcngr\u00fcn');
    const [refused] = await ask(client, 'CONFIG SET requirepass \u00ff');
    expect(refused).toMatch(/must be UTF-8/);
  });

  it('with requirepass: the password of the default user at this node', async () => {
    await ask(admin, 'CONFIG SET requirepass secret', 'ACL SETUSER bob on >pw +@all');
    const [list] = await ask(admin, 'ACL LIST');
    expect(list).toMatch(/user default on sanitize-payload #[0-9a-f]{64} ~\* &\* \+@all/);
    const client = await open();
    expect(
      await ask(client, 'PING', 'AUTH x', 'AUTH secret', 'ACL WHOAMI', 'AUTH bob pw', 'ACL WHOAMI'),
    ).toEqual(['-NOAUTH Authentication required.', wrong, '+OK', 'default', '+OK', 'bob']);
    // The rights of the default user still come from the log.
    await ask(client, 'ACL SETUSER default -ping');
    expect(await ask(await open(), 'AUTH default secret', 'PING')).toEqual([
      '+OK',
      "-NOPERM User default has no permissions to run the 'ping' command",
    ]);
  });
});

describe('rights', () => {
  it('to commands, keys and channels are denied with the errors of Redis', async () => {
    const bob = await logIn(node, 'bob', '~a %R~r &c +@all -ping -config|set');
    expect(
      await ask(
        bob,
        'PING',
        'CONFIG SET timeout 0',
        'SET a 1',
        'GET r',
        'SET r 1',
        'MGET a r b',
        'PUBLISH c x',
        'PUBLISH d x',
        'PSUBSCRIBE c*',
        'SSUBSCRIBE d',
        'NOPE',
        'GET',
      ),
    ).toEqual([
      "-NOPERM User bob has no permissions to run the 'ping' command",
      "-NOPERM User bob has no permissions to run the 'config|set' command",
      '+OK',
      '',
      '-NOPERM No permissions to access a key',
      '-NOPERM No permissions to access a key',
      ':0',
      '-NOPERM No permissions to access a channel',
      '-NOPERM No permissions to access a channel',
      '-NOPERM No permissions to access a channel',
      "-ERR unknown command 'NOPE', with args beginning with:",
      "-ERR wrong number of arguments for 'get' command",
    ]);
  });

  it('are checked when a transaction is queued', async () => {
    const bob = await logIn(node, 'bob', '~a +multi +exec +set');
    const writes = countWrites(node);
    expect(await ask(bob, 'MULTI', 'SET a 1', 'GET a', 'SET b 1', 'EXEC')).toEqual([
      '+OK',
      '+QUEUED',
      "-NOPERM User bob has no permissions to run the 'get' command",
      '-NOPERM No permissions to access a key',
      '-EXECABORT Transaction discarded because of previous errors.',
    ]);
    expect(writes()).toBe(0);
  });

  it('are checked again for each command at EXEC', async () => {
    const bob = await logIn(node, 'bob', '~* +@all');
    await ask(bob, 'MULTI', 'SET a 1', 'PING', 'SET b 1');
    await ask(admin, 'ACL SETUSER bob resetkeys ~b -ping');
    const changed = '-NOPERM ACLs rules changed after this command was queued: ';
    expect(await ask(bob, 'EXEC')).toEqual([
      `[${changed}no permission to touch the specified keys ` +
        `${changed}no permission to execute the command or subcommand +OK]`,
    ]);
    expect(await ask(admin, 'EXISTS a b')).toEqual([':1']);
  });

  it('are checked once more when EXEC had to wait', async () => {
    const bob = await logIn(node, 'bob', '~* +@all');
    await ask(bob, 'MULTI', 'SET a 1');
    // The node accepts no write, but still applies the change of the user.
    const write = vi.spyOn(node.group, 'write').mockReturnValue('overloaded');
    const waiting = ask(bob, 'EXEC');
    await until(() => parkedAt(node).length === 1);
    await ask(admin, 'ACL SETUSER bob -@all +exec');
    write.mockRestore();
    expect(await waiting).toEqual([expect.stringMatching(/^-NOPERM ACLs rules changed/)]);
    expect(await ask(admin, 'EXISTS a')).toEqual([':0']);
  });

  it('of a transaction are those of the user after AUTH', async () => {
    const bob = await logIn(node, 'bob', '+@all ~*');
    await ask(admin, 'ACL SETUSER eve on nopass +exec');
    const [reply] = (await ask(bob, 'MULTI', 'AUTH eve x', 'SET a 1', 'EXEC')).slice(3);
    expect(reply).toMatch(/^\[\+OK -NOPERM ACLs rules changed/);
    expect(await ask(admin, 'EXISTS a')).toEqual([':0']);
  });

  it('that were revoked end subscriptions', async () => {
    const bob = await logIn(node, 'bob', '&a &b* +@all');
    await bob.ask([
      ['SUBSCRIBE', 'a'],
      ['PSUBSCRIBE', 'b*'],
    ]);
    await ask(admin, 'ACL SETUSER bob ~x');
    expect(await hasEnded(bob)).toBe(false);
    await ask(admin, 'ACL SETUSER bob resetchannels &a &b1');
    expect(await hasEnded(bob)).toBe(true);
  });

  it('that were revoked end subscriptions of a client that is now another user', async () => {
    await logIn(node, 'eve', '&a +@all');
    const clients = [await logIn(node, 'bob', '&a +@all'), await logIn(node, 'bob')];
    for (const client of clients) {
      await ask(client, 'HELLO 3', 'SUBSCRIBE a', 'AUTH eve pw');
    }
    await ask(clients[1]!, 'SUBSCRIBE a');
    await ask(admin, 'ACL SETUSER bob resetchannels');
    expect(await Promise.all(clients.map(hasEnded))).toEqual([true, false]);
    await ask(admin, 'ACL DELUSER eve');
    expect(await hasEnded(clients[1]!)).toBe(true);
  });
});

describe('a deleted user', () => {
  it('that deletes itself receives the reply', async () => {
    await logIn(node, 'bob', '+@all');
    const client = await node.connect();
    client.send('AUTH bob pw\r\nACL DELUSER bob\r\nPING\r\n');
    expect(await client.rest()).toBe('+OK\r\n:1\r\n');
  });
});

describe('DEBUG', () => {
  it('is one command to ACL, which may allow it by its first argument', async () => {
    const bob = await logIn(node, 'bob', '+debug|sleep');
    expect(await ask(bob, 'DEBUG SLEEP 0', 'DEBUG OBJECT k', 'DEBUG NOPE', 'ACL WHOAMI')).toEqual([
      '+OK',
      ...Array(2).fill("-NOPERM User bob has no permissions to run the 'debug' command"),
      "-NOPERM User bob has no permissions to run the 'acl|whoami' command",
    ]);
    await ask(admin, 'ACL SETUSER bob +debug');
    expect(await ask(bob, 'DEBUG OBJECT k')).toEqual(['-NOPERM No permissions to access a key']);
  });
});

describe('SET', () => {
  it('with the option GET needs the right to read', async () => {
    const bob = await logIn(node, 'bob', '%W~w', '+set');
    const denied = '-NOPERM No permissions to access a key';
    expect(await ask(bob, 'SET w get', 'SET w 1 GET', 'SET w 1 EX GET')).toEqual([
      '+OK',
      denied,
      denied,
    ]);
  });
});

describe('ACL LOG', () => {
  it('shows the denied command and its user', async () => {
    const bob = await logIn(node, 'bob', '~a +get +multi +acl|log');
    await ask(bob, 'SET a 1', 'SET a 1', 'GET b', 'MULTI', 'GET c', 'AUTH x y');
    const [entries] = await admin.ask([['ACL', 'LOG']]);
    const fields = entries!.elements!.map(({ elements }) => elements!.map(plain));
    const [info] = await ask(admin, 'INFO stats');
    const denied = [...info!.matchAll(/acl_access_denied_(\w+:\d+)/g)].map(([, count]) => count);
    expect(denied).toEqual(['auth:0', 'cmd:2', 'key:2', 'channel:0']);
    expect(fields.map((entry) => [1, 3, 5, 7, 9].map((at) => entry[at]).join(' '))).toEqual([
      ':1 key multi c bob',
      ':1 key toplevel b bob',
      ':2 command toplevel set bob',
    ]);
  });
});
