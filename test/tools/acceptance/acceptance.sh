#!/usr/bin/env bash
# Tests the packages on three fresh machines: it forms a cluster on a mirror, crashes the owner while that writes, and
# reports lost writes and SELinux denials. docs/install/distributions.md says what the machines need.
# The exit status is 0 if the test has passed, 1 if it has failed, and 2 if no machine was changed.
set -euo pipefail
export LC_ALL=C

readonly USAGE='usage: acceptance.sh [--packages DIRECTORY] [--ssh-config FILE] SERVER=DISK SERVER=DISK WITNESS'
readonly BOOT_ID=/proc/sys/kernel/random/boot_id
readonly MOUNT=/srv/acceptance WRITES_BEFORE_CRASH=200 WAIT_S=600 SSH_BROKEN=255

refuse() { echo "$1" >&2; exit 2; }
fail() { echo "$1" >&2; exit 1; }

# on MACHINE SCRIPT: runs the script there as root.
on() {
  local quote="'\\''"
  "${ssh[@]}" "$1" "\$([ \"\$(id -u)\" = 0 ] || echo sudo -n) sh -ec '${2//\'/$quote}'"
}

# wait_until WHAT MACHINE SCRIPT
wait_until() {
  local deadline=$((SECONDS + WAIT_S))
  echo "Waiting until $1."
  until on "$2" "$3" >"$scratch/attempt" 2>&1; do
    ((SECONDS < deadline)) || fail "That has not happened within $WAIT_S s. $(cat "$scratch/attempt")"
    sleep 2
  done
}

# The machine's own address of the SSH connection. Behind a cloud's NAT, that is its private address.
address_of() { "${ssh[@]}" "$1" printenv SSH_CONNECTION | cut -d ' ' -f 3; }

# package_for MACHINE NAME: prints the path of the .deb or the .rpm.
package_for() {
  local files
  case $(on "$1" 'command -v dnf || command -v apt-get') in
  */dnf) files=("$packages/$2"-[0-9]*.rpm) ;;
  */apt-get) files=("$packages/$2"_*.deb) ;;
  *) refuse "$1 has neither dnf nor apt-get." ;;
  esac
  [[ ${#files[@]} = 1 && -f ${files[0]} ]] || refuse "$1 needs exactly one package, but there is: ${files[*]}"
  echo "${files[0]}"
}

# check_machine MACHINE PACKAGE
check_machine() {
  on "$1" true || refuse "Cannot run commands as root on $1."
  on "$1" 'test ! -e /etc/holdfast/holdfast.yaml && test ! -e /var/lib/holdfast-witness' ||
    refuse "$1 is already a node or a witness."
  package_for "$1" "$2" >/dev/null
}

# check_disk MACHINE DISK
check_disk() {
  local mounts
  mounts=$(on "$1" "lsblk --noheadings --output MOUNTPOINT $2") || refuse "$2 is no disk of $1."
  [[ -z ${mounts//[[:space:]]/} ]] || refuse "$2 of $1 is in use: $mounts"
  echo "$2 of $1:"
  on "$1" "lsblk --output NAME,SIZE,FSTYPE,LABEL,MODEL $2"
}

# install_on MACHINE PACKAGE [FROM_DEBIAN FROM_RHEL]
install_on() {
  local file
  file=$(package_for "$1" "$2")
  echo "Installing $file on $1."
  local copy=/root/$2.${file##*.}
  on "$1" "cat >$copy" <"$file"
  case $file in
  *.deb) on "$1" "apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -qq -y $copy ${3-}" ;;
  *.rpm) on "$1" "dnf install -q -y $copy ${4-}" ;;
  esac
}

# erase MACHINE DISK: wipefs refuses a disk that LVM, an array or another driver holds.
erase() { on "$1" "wipefs --all $2; dd if=/dev/zero of=$2 bs=1M count=4 conv=fsync status=none"; }

form_cluster() {
  local address1 address2 witness_address invitation
  address1=$(address_of "$node1")
  address2=$(address_of "$node2")
  witness_address=$(address_of "$witness")
  wait_until 'the witness runs' "$witness" 'test -s /var/lib/holdfast-witness/secret'
  invitation=$(on "$witness" 'cat /var/lib/holdfast-witness/secret' |
    on "$node1" "holdfast init --cluster acceptance --node node1 --start --invite node2 \
      --witness $witness_address:7401 --address lan=$address1:7400")
  on "$node2" "holdfast join --start --address lan=$address2:7400" <<<"$invitation"
  on "$node1" 'cat >/root/acceptance.yaml' <<END
groups:
  - name: acceptance
    resources:
      - { type: mirror, legs: { node1: "$disk1", node2: "$disk2" } }
      - { type: filesystem, directory: $MOUNT }
END
  # Without --force, the file system of an earlier run would be refused.
  on "$node1" 'holdfast apply -f /root/acceptance.yaml; holdfast mirror create acceptance --force'
  wait_until 'both legs are current' "$node1" "holdfast status --json | grep -F '\"redundant\"'"
  wait_until 'node2 could take over' "$node1" "holdfast why acceptance | grep -Fx 'node2 could take it now.'"
}

# The owner prints each number after it has synced it. It goes on writing while it resets itself without a sync.
crash_owner() {
  local boot status=0
  boot=$(on "$node1" "sync; cat $BOOT_ID")
  echo "Crashing $node1 while it writes."
  on "$node1" "mountpoint $MOUNT >&2; touch $MOUNT/writes; sync -d $MOUNT
    for number in \$(seq $((10 * WRITES_BEFORE_CRASH))); do
      echo \$number | dd of=$MOUNT/writes oflag=append conv=notrunc,fsync status=none
      echo \$number
      if [ \$number = $WRITES_BEFORE_CRASH ]; then echo b >/proc/sysrq-trigger & fi
    done" >"$scratch/acknowledged" || status=$?
  [[ $status = "$SSH_BROKEN" && -s $scratch/acknowledged ]] || fail "$node1 did not crash while it wrote."
  wait_until 'node2 serves' "$node2" "mountpoint $MOUNT"
  on "$node2" "test ! -e $MOUNT/writes || cat $MOUNT/writes" >"$scratch/stored"
  acknowledged=$(($(wc -l <"$scratch/acknowledged")))
  lost=$(($(comm -23 <(sort "$scratch/acknowledged") <(sort "$scratch/stored") | wc -l)))
  wait_until 'node1 has booted' "$node1" "! grep $boot $BOOT_ID"
  wait_until 'both legs are current again' "$node2" "holdfast status --json | grep -F '\"redundant\"'"
  on "$node2" 'holdfast mirror verify acceptance'
}

# Prints the denials of all machines. Without auditd, they are in the kernel's log, which a crash erases.
denials() {
  local machine status=0
  for machine in "${machines[@]}"; do
    on "$machine" 'cat /var/log/audit/audit.log* 2>/dev/null || true; dmesg' |
      awk -v machine="$machine" '/avc: +denied|SELINUX_ERR|type=1401/ { print machine ": " $0 }' || status=1
  done
  return $status
}

# Also runs after a failed step, because a denial may be its cause.
report() {
  local status=$? machine count
  set +e
  ((status == 0)) || for machine in "${machines[@]}"; do
    on "$machine" "journalctl --no-pager --lines 40 --unit 'holdfast*'"
  done
  printf '\nReport\n'
  for machine in "${machines[@]}"; do
    # shellcheck disable=SC2016 # The machine expands these.
    echo "$machine: $(on "$machine" '. /etc/os-release
      echo "$PRETTY_NAME, Linux $(uname -r), SELinux: $(getenforce 2>/dev/null || echo none)"')"
  done
  denials >>"$scratch/denials" || { echo 'The log of a machine is missing.'; status=1; }
  comm -13 <(sort -u "$scratch/old-denials") <(sort -u "$scratch/denials") | tee "$scratch/new-denials"
  count=$(($(wc -l <"$scratch/new-denials")))
  printf '%s\n' "acknowledged writes: $acknowledged" "lost writes: $lost" "SELinux denials: $count"
  rm -r "$scratch"
  [[ $status = 0 && $lost = 0 && $count = 0 ]] || { echo FAILED; exit 1; }
  echo PASSED
}

packages=dist acknowledged=unknown lost=unknown
ssh=(ssh -4 -o BatchMode=yes -o ConnectTimeout=20 -o ServerAliveInterval=5 -o ServerAliveCountMax=6)
while (($# > 3)); do
  case $1 in
  --packages) packages=$2 ;;
  --ssh-config) ssh+=(-F "$2") ;;
  *) refuse "$USAGE" ;;
  esac
  shift 2
done
# The disks become parts of shell commands, so they may have no special characters.
readonly SERVER='^[^-=][^=]*=/dev/[[:alnum:]/_.:+-]+$'
[[ $# = 3 && $1 =~ $SERVER && $2 =~ $SERVER && $3 =~ ^[^-=][^=]*$ ]] || refuse "$USAGE"
node1=${1%%=*} disk1=${1#*=} node2=${2%%=*} disk2=${2#*=} witness=$3
machines=("$node1" "$node2" "$witness")
[[ $node1 != "$node2" && $node1 != "$witness" && $node2 != "$witness" ]] || refuse 'Name three different machines.'

# Only the question may read the standard input, and not ssh.
exec 3<&0 </dev/null
check_machine "$node1" holdfast
check_machine "$node2" holdfast
check_machine "$witness" holdfast-witness
boots=$(for machine in "${machines[@]}"; do on "$machine" "cat $BOOT_ID"; done | sort -u | wc -l)
((boots == 3)) || refuse 'Two of these names lead to the same machine.'
check_disk "$node1" "$disk1"
check_disk "$node2" "$disk2"
echo "This ERASES $disk1 of $node1 and $disk2 of $node2, installs packages, and CRASHES $node1."
echo 'Type "erase" to go on:'
read -r answer <&3 || true
[[ $answer = erase ]] || refuse 'Nothing was changed.'

scratch=$(mktemp -d)
trap report EXIT
trap 'exit 1' HUP INT TERM
denials >"$scratch/old-denials"
install_on "$witness" holdfast-witness
for node in "$node1" "$node2"; do install_on "$node" holdfast 'qemu-utils dmsetup' 'qemu-img device-mapper'; done
erase "$node1" "$disk1"
erase "$node2" "$disk2"
form_cluster
denials >"$scratch/denials"
crash_owner
