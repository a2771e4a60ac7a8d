# `npm run setup`: installs the npm packages, including Node 26, unless they are installed already.
# It writes only to the standard error, because other commands run it before they print JSON.
set -eu
stamp=node_modules/.holdfast-installed
wanted() { cat package.json package-lock.json | cksum; }
if [ "$(cat $stamp 2>/dev/null)" = "$(wanted)" ] && [ -x node_modules/.bin/node ]; then exit 0; fi
exec >&2
rm -f $stamp

printf 'Installing the npm packages into node_modules. This may take a minute '
while sleep 2 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do printf .; done &
trap 'kill $!; echo' EXIT

# testcontainers brings an SSH client. Its scripts would compile optional code for longer than all the rest takes.
npm install --ignore-scripts --loglevel=error >/dev/null
npm rebuild --loglevel=error node classic-level koffi >/dev/null
wanted >$stamp
printf ' done'
