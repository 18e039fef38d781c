# Builds for arm64 on another machine. tools/setup unpacks Debian's libraries for
# arm64 into a folder of the cache, the sysroot. That folder also contains the
# compiler script `clang`, and as much of dpkg's database as tools/package reads.

SYSROOT_LINK=$CACHE/sysroots/arm64

# set_up_target [ARCHITECTURE]: installs what a build for it needs. It sets
# TARGET_OPTIONS for Bazel, the folder OUT for the results, and SYSROOT, which is
# empty for the architecture of this machine.
# shellcheck disable=SC2034  # the callers read these variables
set_up_target() {
  SYSROOT='' TARGET_OPTIONS=() OUT=$ROOT/out
  [ -n "$1" ] && [ "$1" != "$(dpkg --print-architecture)" ] || return 0
  [ "$1" = arm64 ] ||
    fail "cannot build for $1; use --arch arm64, or leave out --arch"
  "$ROOT/tools/setup" --arm64
  SYSROOT=$(readlink -f "$SYSROOT_LINK") OUT=$ROOT/out/arm64
  TARGET_OPTIONS=(--platform_suffix=-arm64 "--repo_env=CC=$SYSROOT/clang"
    "--repo_env=BARNABAS_SYSROOT=$SYSROOT")
}

# unpack_package DEB FOLDER: runs none of the package's scripts. The database lists
# the files with FOLDER in front, which is where dpkg-shlibdeps finds them.
unpack_package() {
  local database=$2/var/lib/dpkg name file
  name=$(dpkg-deb --field "$1" Package)
  mkdir -p "$database/info"
  dpkg-deb --vextract "$1" "$2" | while read -r file; do
    [[ $file == */ ]] || printf '%s\n' "$2${file#.}"
  done > "$database/info/$name.list"
  dpkg-deb --control "$1" "$database/control"
  for file in shlibs symbols; do
    [ ! -e "$database/control/$file" ] ||
      mv "$database/control/$file" "$database/info/$name.$file"
  done
  rm -r "$database/control"
  {
    dpkg-deb --field "$1" Package Architecture Version Source Maintainer \
      Description
    printf 'Status: install ok installed\n\n'
  } >> "$database/status"
}

# write_compiler FOLDER: the options follow those of Bazel, which chooses a linker
# for this machine. `char` is signed, as in the programs that the tests run.
write_compiler() {
  printf '#!/bin/bash\nexec /usr/bin/clang "$@"%s\n' "$(printf ' %q' \
    --target=aarch64-linux-gnu "--sysroot=$1" "--gcc-toolchain=$1/usr" \
    "-ffile-prefix-map=$1=" -fsigned-char -fuse-ld=lld -Qunused-arguments)" \
    > "$1/clang"
  chmod +x "$1/clang"
}

# install_sysroot PACKAGE…: takes the newest versions, with their dependencies.
install_sysroot() {
  local state=$CACHE/sysroots/apt link=$SYSROOT_LINK folder file
  local apt=(apt-get -qq -c "$state/apt.conf")
  local install=("${apt[@]}" install --download-only --no-install-recommends "$@")
  mkdir -p "$state"/{lists,archives}/partial
  cat > "$state/apt.conf" << END
#clear APT::Architectures;
#clear APT::Update;
APT::Architecture "arm64";
APT::Architectures { "arm64"; };
APT::Sandbox::User "$(id -un)";
Dir::State "$state";
Dir::State::status "$state/status";
Dir::Cache "$state";
END
  : > "$state/status"
  "${apt[@]}" clean
  say "Asking Debian for its packages for arm64…"
  "${apt[@]}" update --error-on=any < /dev/null ||
    fail "apt-get update failed; check the network and /etc/apt/sources.list"

  # Bazel does not notice changes in this folder, so other content gets another
  # path.
  folder=$(realpath "${link%/*}")/arm64-$({
    declare -f write_compiler
    "${install[@]}" --print-uris | cut -d' ' -f2 | LC_ALL=C sort
  } | sha256sum | cut -c1-12) ||
    fail "apt lacks packages for arm64; the lines above name them"
  [ "$(readlink -e "$link")" != "$folder" ] || return 0

  say "Unpacking the libraries for arm64 into $folder"
  "${install[@]}" < /dev/null >&2 ||
    fail "could not fetch the packages for arm64; check the network and run again"
  rm -rf "$link" "$link"-*
  for file in "$state"/archives/*.deb; do unpack_package "$file" "$folder"; done
  find "$folder" -lname '/*' -print0 | while IFS= read -rd '' file; do
    ln -sfn "$folder$(readlink "$file")" "$file"
  done
  write_compiler "$folder"
  "${apt[@]}" clean
  ln -s "$folder" "$link"
}

# prepare_arm64 PACKAGE…: the sysroot gets the libraries among these packages, and
# the files of the image. It uses install_packages of tools/setup.
prepare_arm64() {
  local libraries
  install_packages binutils-aarch64-linux-gnu
  mapfile -t libraries < <(printf '%s\n' "$@" | sed -n '/clang/d; /-dev$/p')
  install_sysroot "${libraries[@]}" "libstdc++-$(g++ -dumpversion)-dev" \
    base-files ca-certificates
}
