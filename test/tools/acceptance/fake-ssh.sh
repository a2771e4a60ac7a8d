#!/bin/bash
# Plays the machines of the acceptance script for its test, and runs none of their commands. The directory $MACHINES has
# the answers, in files such as `node2.stored`. This script appends each command to the file `commands` there.
while [[ $1 = -* ]]; do if [[ $1 = -4 ]]; then shift; else shift 2; fi; done
machine=$1
shift
cd "$MACHINES" || exit
if [[ $1 = printenv ]]; then echo "192.0.2.99 50000 $(cat "$machine.address") 22"; exit; fi

# This takes the quotes off as the login shell would. With `eval`, a wrong quote could run the commands here.
quote="'" escaped="'\\''"
script=${1#* sh -ec "$quote"}
script=${script%"$quote"}
[[ ${script//"$escaped"/} != *$quote* ]] || exit
script=${script//"$escaped"/$quote}
sh -n -c "$script" || exit
echo "$machine# $script" >>commands
answer() { cat "$machine.$1" 2>/dev/null || true; }

case $script in
'command -v '*) answer installer ;;
'test ! -e /etc/holdfast/'*) [[ ! -e $machine.member ]] ;;
'cat '*/boot_id) cat "$machine.boot" 2>/dev/null || echo "$machine" ;;
*MOUNTPOINT*) answer mounts ;;
'cat >'* | 'holdfast init '* | 'holdfast join '*) cat >>"$machine.received"; answer output ;;
'cat /var/lib/holdfast-witness/secret') answer secret ;;
*sysrq-trigger*)
  answer acknowledged
  [[ ! -e $machine.survives ]] || exit 0
  rm -f "$machine.log-until-crash"
  exit 255
  ;;
*'cat /srv/acceptance/writes') answer stored ;;
*dmesg) answer old-log; if grep -q ' install ' commands; then answer log; answer log-until-crash; fi ;;
*'mirror create'* | *'mirror verify'*) [[ ! -e $machine.fails ]] ;;
esac
