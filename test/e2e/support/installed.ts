/**
 * The installed package, for machines that are directories. `$PLACE` names the directory of the machine.
 * A script stands for systemd: it starts the daemon with the file that the unit reads, and notes in `$PLACE/seen`
 * what every user of the machine can read of every process. The files `commands` and `restarts`, beside the machines,
 * list the arguments of each command and the restarts of all daemons.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOLDFAST } from '../../tools/demo/embedded-cluster.ts';

const SYSTEMCTL = `#!/bin/sh
file=$PLACE/etc/holdfast/holdfast.yaml
runs() { grep -qs . "/proc/$(cat "$PLACE/pid" 2>/dev/null || echo none)/cmdline"; }
start() {
  HOLDFAST_SELF_FENCE=exit "${process.execPath}" "${HOLDFAST}" run --config "$file" </dev/null >>"$PLACE/log" 2>&1 &
  echo $! >"$PLACE/pid"
}
ready() {
  until holdfast members --current >/dev/null 2>&1; do runs || return 1; done
  echo "\${PLACE##*/} is back" >>"$PLACE/../restarts"
}
case "$1" in
  show)
    echo "ExecStart={ path=holdfast ; argv[]=holdfast run --config $file ; }"
    echo LoadState=loaded
    runs && echo ActiveState=active || echo ActiveState=inactive ;;
  is-enabled) echo enabled ;;
  enable)
    cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' ' >"$PLACE/seen"
    start ;;
  start) start; ready ;;
  restart)
    echo "\${PLACE##*/} ends" >>"$PLACE/../restarts"
    if runs; then kill -USR2 "$(cat "$PLACE/pid")"; fi
    while runs; do sleep 0.1; done
    start; ready ;;
esac
`;

/** `$FILE` gives the configuration another name. */
const COMMAND = `#!/bin/sh
echo "$*" >>"$PLACE/../commands"
case "$1" in
  init | join) set -- "$@" --data-directory "$PLACE/data" --config "$PLACE/etc/holdfast/\${FILE:-holdfast.yaml}" ;;
esac
exec "${process.execPath}" "${HOLDFAST}" --socket "$PLACE/sock" "$@"
`;

/** Creates the directory `bin`, with `holdfast` and `systemctl` in it. */
export function installCommands(bin: string): void {
  mkdirSync(bin);
  writeFileSync(join(bin, 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  writeFileSync(join(bin, 'holdfast'), COMMAND, { mode: 0o755 });
}
