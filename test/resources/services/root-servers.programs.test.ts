/** nginx, Samba and OpenSMTPD check their settings and start as root. No other user may direct what they do then. */
import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Setup } from '../../../src/resources/services/setup.ts';
import { until } from '../../tools/until.ts';
import { A_MINUTE_PASSES, runService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 120_000 });

const AS_WORKER = 'setpriv --reuid=www-data --regid=www-data --clear-groups';
const WELL = { status: 0, detail: '' };
const WARNING = { status: 190, code: 'PATH_NOT_TRUSTED' };
const VICTIM = "find $home/victim -printf '%p %m %U %T@\\n'";

const monitor = ({ act }: ServiceRun) => act('monitor', { monitorTimeoutMs: 60_000 });
const reload = ({ agent, definition, context }: ServiceRun) => agent.reload(definition, context);

/** A running nginx whose workers' user has made `www/tmp` a link to a directory of root. */
async function nginxWithLink() {
  const service = await runService('nginx');
  await service.shell(`mkdir -p $home/victim/inner; chown www-data $data/www
    ${AS_WORKER} ln -s $home/victim/inner $data/www/tmp`);
  const before = await service.shell(VICTIM);
  const expectUnharmed = async () => expect(await service.shell(VICTIM)).toBe(before);
  return { ...service, expectUnharmed };
}

it("no monitor, reload or start of nginx follows a link of the workers' user", async () => {
  const service = await nginxWithLink();
  await service.shell(`ln -s www/tmp $data/link; ln -s $home/victim $data/left; chown -h www-data $data/left
    echo "scgi_temp_path $data/www/tmp;" > $data/more.conf`);
  for (const setting of [
    'proxy_temp_path $data/www/tmp;',
    "location /a { 'fastcgi_temp_path' '$data/www/tmp' 1 2; }",
    'uwsgi_temp_path ../../..$data/www/tmp;',
    'client_body_temp_path $data/link/;',
    'proxy_temp_path $data/left;',
    'proxy_temp_path $data/www/tmp/../../victim;',
    'access_log $data/www/tmp/log;',
    'error_log $data/www/tmp/log;',
    'listen unix:$data/www/tmp/socket;',
    'include $data/more.conf;',
  ]) {
    await service.shell(`echo "${setting}" > $data/server.conf`);
    const answers = [await reload(service), await monitor(service)];
    await service.expectUnharmed();
    expect(answers, setting).toMatchObject([{ code: 'RELOAD_FAILED' }, WARNING]);
  }
  await service.act('stop');
  await service.expectRefusal('PATH_NOT_TRUSTED', /scgi_temp_path/);
  await service.expectUnharmed();
});

it("nginx may have root's TLS key, the distribution's logs, and directories that its workers own", async () => {
  const service = await nginxWithLink();
  const log = '/var/log/nginx/$(basename $home).log';
  onTestFinished(async () => void (await service.shell(`rm -f ${log}`)));
  await service.shell(`install -o www-data /dev/null ${log}
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout $data/key -out $data/certificate; chmod 600 $data/key
    echo "listen $ip:443 ssl; ssl_certificate $data/certificate; ssl_certificate_key $data/key;
      access_log ${log}; access_log /dev/null; access_log $data/www/\\$host.log;
      proxy_temp_path $data/proxy; fastcgi_temp_path /var/lib/nginx/fastcgi;" > $data/server.conf`);
  expect(await reload(service)).toMatchObject(WELL);
  expect(await monitor(service)).toMatchObject(WELL);
  await service.act('stop');
  expect(await service.act('start')).toMatchObject(WELL);
  expect(await service.shell('curl -sk --noproxy "*" https://$ip/.alive')).toBe('alive\n');
});

it("an nginx whose built-in paths belong to the workers' user still starts", async () => {
  const service = await nginxWithLink();
  let option = 'http-proxy-temp-path';
  const { ask } = Setup.prototype;
  const spy = vi.spyOn(Setup.prototype, 'ask');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: Setup, ...argv) {
    const answer = await ask.apply(this, argv);
    const built = new RegExp(`(?<=--${option}=)\\S+`);
    return { ...answer, stderr: answer.stderr.replace(built, `${service.data}/www/tmp`) };
  });
  expect([await monitor(service), await monitor(service)]).toMatchObject([WELL, WELL]);
  const made = "find /var/cache/holdfast.$(basename $home) -user www-data -printf '%f'";
  expect(await service.shell(made)).toBe('proxy_temp_path');
  option = 'error-log-path';
  await service.shell(A_MINUTE_PASSES);
  expect(await monitor(service)).toMatchObject(WARNING);
  await service.act('stop');
  expect(await service.act('start')).toMatchObject(WELL);
});

it("a group may write to /var/log, as on Ubuntu, but not to the server's directory in it", () => {
  const module = new URL('../../../src/resources/services/created-paths.ts', import.meta.url);
  const ask = `const { exposedParent } = await import('${module}');
    for (const name of ['root', 'user', 'group']) console.log(await exposedParent('/var/log/' + name + '/log'));`;
  const script = `mount -t tmpfs -o gid=4,mode=775 none /var/log; cd /var/log
    install -d root; install -do nobody user; install -dg4 -m775 group; exec "$@"`;
  const argv = ['-m', 'sh', '-ec', script, 'sh', process.execPath, '-e', ask];
  expect(execFileSync('unshare', argv, { encoding: 'utf8' })).toBe('null\n/var/log\n/var/log\n');
});

it("Samba keeps none of root's files in a share", async () => {
  const service = await runService('samba');
  await service.shell('cp $data/shares.conf $home');
  for (const setting of [
    'include = .$data/files/more.conf',
    'lock dir = $data/files',
    'log file = $data/files/log.%m',
    'passdb backend = tdbsam:$data/files/accounts',
  ]) {
    await service.shell(
      `(cat $home/shares.conf; echo [global]; echo "${setting}") > $data/shares.conf`,
    );
    expect(await reload(service), setting).toMatchObject({ code: 'RELOAD_FAILED' });
  }
  await service.act('kill');
  await service.shell('rm -rf $data/files/*');
  await service.expectRefusal('PATH_NOT_TRUSTED', /passdb backend/);
});

it("a user's locks on the files of an earlier run do not keep Samba from starting", async () => {
  const { act, shell, client, run, home } = await runService('samba');
  await act('kill');
  const readLock = 'fcntl($file, F_SETLK, my $all = pack("s x30", F_RDLCK)) or die';
  const lockAll = `for (@ARGV) { open(my $file, "<", $_) or next; ${readLock}; push @held, $file }`;
  const script = `${lockAll} syswrite STDOUT, scalar @held; sleep`;
  client(`${AS_WORKER} perl -MFcntl -e '${script}' $(find ${run} -type f) > ${home}/locks`);
  await until(async () => Number(await shell('cat $home/locks || true')) > 1, {
    what: 'the locks',
  });
  expect(await act('start')).toMatchObject(WELL);
});

it("OpenSMTPD includes no user's file, however the include is written", async () => {
  const service = await runService('opensmtpd');
  const more = `${service.data}/more.conf`;
  await service.shell(`cp $data/rules.conf $home; touch ${more}`);
  for (const include of [`include '${more}'`, `more = '"${more}"'\ninclude $more`]) {
    await service.shell(
      `chown root ${more}; echo "$include" | cat $home/rules.conf - > $data/rules.conf`,
      { include },
    );
    expect(await monitor(service), include).toMatchObject(WELL);
    await service.shell(`chown nobody ${more}`);
    expect(await monitor(service), include).toMatchObject(WARNING);
  }
});
