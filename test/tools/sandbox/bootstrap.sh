# bootstrap.sh CODENAME FOLDER PACKAGE,…: installs a minimal Debian into FOLDER, from this machine's mirror.
# Run it in new namespaces for mounts and processes, so that those of debootstrap end with it.
set -eu
. /etc/os-release
mirror=$(apt-get indextargets --format '$(REPO_URI)' "Codename: $VERSION_CODENAME" 'Origin: Debian' | head -n 1)
[ -n "$mirror" ] || { echo "apt has no source of Debian $VERSION_CODENAME" >&2; exit 1; }
eval "$(apt-config shell http_proxy Acquire::http::Proxy)"; export http_proxy
# In memory, because dpkg syncs each file.
mkdir -p "$2"; mount -t tmpfs -o mode=755 none "$2"
# All these releases share the script of sid. An older debootstrap does not know the newer names.
debootstrap --variant=minbase --include="$3" "$1" "$2" "$mirror" sid >&2
rm "$2"/var/cache/apt/archives/*.deb
