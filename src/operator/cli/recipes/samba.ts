/** The recipe for a standalone Samba. Accounts move with the group. Locks and open files do not. */
import { DURABLE, firstStart, RANDOM_PASSWORD, type Recipe, script } from './recipe.ts';

export const samba: Recipe = {
  about: 'A Samba file server with the share "files"',
  write({ group, directory, run, address, ip }) {
    const home = `${directory}/samba`;
    const create = `mkdir -m 755 $new/state $new/probe
mkdir -m 700 $new/private
install -d -m 2770 -g users $new/files
printf '[files]\\npath = ${home}/files\\nread only = no\\nvalid users = @users\\n' > $new/shares.conf`;
    // The name keeps the server's SID, and so its accounts, the same on every node.
    const configure = `install -d ${run}
cat > ${run}/smb.conf <<'END'
[global]
server role = standalone server
netbios name = ${group.slice(0, 15)}
interfaces = ${address}
bind interfaces only = yes
smb ports = 445
load printers = no
private dir = ${home}/private
state directory = ${home}/state
lock directory = ${run}/lock
cache directory = ${run}/cache
ncalrpc dir = ${run}/rpc
pid directory = ${run}
[probe]
path = ${home}/probe
browseable = no
valid users = daemon
include = ${home}/shares.conf
END
# The monitor logs in as the system user daemon.
login=${home}/private/monitor
if [ ! -s $login ]; then
  password=${RANDOM_PASSWORD}
  printf '%s\\n' $password $password | smbpasswd -c ${run}/smb.conf -s -a daemon
  printf 'username = daemon\\npassword = %s\\n' $password > $login
  sync -f $login
fi`;
    return {
      install: 'apt install samba smbclient && systemctl disable --now smbd nmbd',
      ports: [445],
      notes: [
        `The shares are in ${home}/shares.conf. Clients must open their files again after a failover.`,
        'A user needs the same number on every node, and the group `users`. Then run on the owner:',
        `  smbpasswd -c ${run}/smb.conf -a NAME`,
      ],
      mountOption: 'dirsync',
      resources: `- name: samba
  type: application
  needs: [data, address]
  start-timeout: 2min
  stop-timeout: 30s
  monitor-interval: 10s
  monitor-timeout: 20s
  parameters:
    recover:${script(4, firstStart(home, create), configure)}
    command: [smbd, --foreground, --no-process-group, --debug-stdout,
      "--option=strict sync=yes", "--option=sync always=yes", ${DURABLE}
      -s, ${run}/smb.conf]
    readiness:
      command: [smbclient, "//${ip}/probe", -s, ${run}/smb.conf,
        -A, ${home}/private/monitor, -c, ls]`,
    };
  },
};
