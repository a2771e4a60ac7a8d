# nvme-modules.sh RELEASE FOLDER: builds NVMe's host and target for the installed user-mode kernel, which lacks both.
set -eu
release=$1 folder=$2
mkdir "$folder/build"; cd "$folder/build"
apt-get download -q "linux-source-$(echo "$release" | cut -d. -f1,2)"
# Most of the source is other drivers. The configuration needs only their Kconfig files.
dpkg-deb --fsys-tarfile linux-source-*.deb | tar -xO --wildcards '*/linux-source-*.tar.xz' |
  tar -xJ --strip-components=1 --wildcards '*/Kconfig*' --no-wildcards-match-slash \
    $(printf 'linux-source-*/%s ' Makefile Kbuild arch/um arch/x86 drivers/nvme include kernel scripts tools/include)

gzip -dc /usr/share/doc/user-mode-linux/config.gz >.config
for part in TCP TARGET TARGET_TCP; do scripts/config --module NVME_$part; done
scripts/config --enable NVME_MULTIPATH --enable DEBUG_INFO_NONE --disable DEBUG_INFO_DWARF_TOOLCHAIN_DEFAULT \
  --disable SECURITY_SELINUX
build() { make --silent --jobs "$(nproc)" ARCH=um KERNELRELEASE="$release" "$@"; }
build olddefconfig
build modules_prepare
# Debian ships no list of this kernel's symbols. The guest resolves them when it loads a module.
build M=drivers/nvme KBUILD_MODPOST_WARN=1 modules
mv drivers/nvme/*/*.ko "$folder"
rm -r "$folder/build"
