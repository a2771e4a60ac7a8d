# npm's script `prepare`. It bundles the program into dist/npm when npm packs this folder, which it does for `npm pack`
# and for an installation from git. README.md beside this file has the reasons for each step.
set -eu
# npm runs this script after each `npm install` in a checkout too.
[ "${npm_package_resolved:-}" -ef . ] || exit 0
# `npm pack --json` prints to the standard output.
exec >&2

# For `npm install --global GIT-URL`, npm 11 has put a link to this temporary clone where the package belongs.
if [ "${npm_config_global:-}" = true ]; then
  place=$(npm root)/holdfast
  case $PWD in */git-clone*)
    if [ -L "$place" ] && [ "$place" -ef . ]; then rm "$place" && mkdir "$place"; fi
  esac
fi

# These options of the outer npm must not reach the npm that fetches what the bundle needs.
unset npm_config_global npm_config_location npm_config_dry_run npm_config_json npm_config_pack_destination
[ -d node_modules/esbuild ] || npm ci --prefix . --include=dev --include=optional --ignore-scripts --loglevel=error
node config/package/main.ts npm dist/npm
