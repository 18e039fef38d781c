#!/usr/bin/env bash
# Builds one Debian package. tools/package calls it, with VERSION and
# SOURCE_DATE_EPOCH in the environment, and the variables of libraries.py. The
# program barnabas in the folder NATIVE writes the man pages and completions. If
# LINE_NUMBERS is not empty, the programs and the library keep theirs.
#
#   build.sh barnabas|barnabas-server PROGRAMS OUTPUT
#   build.sh libbarnabas-dev LIBRARY OUTPUT
set -euo pipefail
shopt -s inherit_errexit
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
source "$here/../../lib/common.sh"

package=$1 input=$2 output=$3
strip=$DEB_HOST_MULTIARCH-strip
maintainer="${DEBFULLNAME:-Barnabas} <${DEBEMAIL:-packages@barnabas.invalid}>"

# Debian's tools expect the folder of a source package.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
tree=debian/$package
mkdir -p "$tree/DEBIAN"

# put PATH: writes standard input to a file of the package.
put() {
  mkdir -p "$tree/${1%/*}"
  cat > "$tree/$1"
}

# copy_program FROM TO
copy_program() {
  local main
  "$DEB_HOST_MULTIARCH-nm" --defined-only "$1" > symbols
  if [ -n "${LINE_NUMBERS:-}" ]; then
    # Debian's archives may have line numbers although our own code has none.
    main=$(awk '$3 == "main" { print $1 }' symbols)
    [[ $("$DEB_HOST_MULTIARCH-addr2line" -e "$1" "$main") == *:[1-9]* ]] ||
      fail "$1 has no line numbers; build it with tools/build --line-numbers"
    "$DEB_HOST_MULTIARCH-objcopy" -R .comment "$1" "$2"
  else
    # One name of each function remains, for the trace of a crash.
    awk '$2 ~ /^[tTW]$/ && !seen[$1]++ { print $3 }' symbols > functions
    "$DEB_HOST_MULTIARCH-objcopy" --strip-all --keep-symbols=functions \
      -R .comment "$1" "$2"
  fi
}

add_programs() {
  local name sources libraries=(/usr/bin/python3 -I "$here/../libraries.py")
  mkdir -p "$tree/usr/bin"
  for name in "$@"; do copy_program "$input/$name" "$tree/usr/bin/$name"; done
  put "usr/share/lintian/overrides/$package" < "$here/lintian-overrides"
  dpkg-shlibdeps --warnings=0 "-l$SYSROOT"{,/usr}"/lib/$DEB_HOST_MULTIARCH" \
    "$tree"/usr/bin/*
  "${libraries[@]}" notices "$tree/usr/share/doc/$package/notices"
  sources=$("${libraries[@]}" built-using)
  echo "static:Sources=$sources" >> debian/substvars
}

add_command_line() {
  local barnabas=(env -i "HOME=$work" "SOURCE_DATE_EPOCH=$SOURCE_DATE_EPOCH"
    "$NATIVE/barnabas")
  add_programs barnabas
  mkdir -p "$tree/usr/share/man/man1"
  "${barnabas[@]}" man "$tree/usr/share/man/man1" > /dev/null
  gzip -9n "$tree"/usr/share/man/man1/*
  "${barnabas[@]}" completion bash |
    put usr/share/bash-completion/completions/barnabas
  "${barnabas[@]}" completion zsh |
    put usr/share/zsh/vendor-completions/_barnabas
  "${barnabas[@]}" completion fish |
    put usr/share/fish/vendor_completions.d/barnabas.fish
}

# for_role ROLE FILE: prints a template that both servers share. A line that
# begins with @broker@ or @controller@ is only for that server.
for_role() {
  sed -E "s/^@$1@//; /^@(broker|controller)@/d; s/@role@/$1/g
    s/@ROLE@/${1^^}/g; s/@version@/$VERSION/
    s/@date@/$(date -d "@$SOURCE_DATE_EPOCH" +%F)/" "$2"
}

add_servers() {
  local role file
  add_programs barnabas-broker barnabas-controller
  for role in broker controller; do
    for_role "$role" "$here/../systemd/server.service.in" |
      put "lib/systemd/system/barnabas-$role.service"
    for_role "$role" "$here/server.8.in" | gzip -9n |
      put "usr/share/man/man8/barnabas-$role.8.gz"
    put "etc/barnabas/$role.yaml" < "$here/../systemd/$role.yaml"
    echo "/etc/barnabas/$role.yaml" >> "$tree/DEBIAN/conffiles"
  done
  for role in view mirror worker; do
    put "lib/systemd/system/barnabas-$role@.service" \
      < "$here/../systemd/$role.service"
  done
  cp "$here"/{postinst,prerm,postrm} "$tree/DEBIAN"
  (cd "$ROOT/docs" && find . -name '*.md' -o -name '*.svg') |
    while read -r file; do
      put "usr/share/doc/$package/$file" < "$ROOT/docs/$file"
    done
  # Selected by name, because a user may have put keys beside the manifests.
  (cd "$here/.." && find kubernetes monitoring -type f -regextype egrep \
    -regex '.*\.(ya?ml|json|md|sql)') |
    while read -r file; do
      put "usr/share/barnabas/$file" < "$here/../$file"
    done
}

# weaken_generated_code ARCHIVE: a program may compile some of our proto files
# itself. They share an object with the others, so the linker would find their
# symbols twice. References to these symbols in other objects must stay strong.
weaken_generated_code() {
  local object
  for object in $(ar t "$1" | grep -E '^(messages|stubs)_'); do
    ar x "$1" "$object"
    "$DEB_HOST_MULTIARCH-nm" --defined-only --extern-only "$object" |
      awk '$2 ~ /[TDBR]/ { print $3 }' > definitions
    "$DEB_HOST_MULTIARCH-objcopy" --weaken-symbols=definitions "$object"
    "$DEB_HOST_MULTIARCH-ar" rD "$1" "$object"
  done
}

add_library() {
  local folder flag flags links=() owners
  folder=usr/lib/$DEB_HOST_MULTIARCH
  read -ra flags < "$input/link_flags"
  put "$folder/libbarnabas.a" < "$input/library.a"
  weaken_generated_code "$tree/$folder/libbarnabas.a"
  [ -n "${LINE_NUMBERS:-}" ] ||
    "$strip" -D --strip-debug -R .comment "$tree/$folder/libbarnabas.a"
  mkdir -p "$tree/usr/include"
  cp -r "$input/include" "$tree/usr/include/barnabas"
  sed "s|@version@|$VERSION|; s|@libdir@|/$folder|; s|@libs@|${flags[*]}|" \
    "$here/../cpp/barnabas.pc.in" | put "$folder/pkgconfig/barnabas.pc"
  put "usr/share/doc/$package/README.md" < "$ROOT/docs/cpp-client.md"

  # The package depends on the owners of the libraries that it names. Those
  # without a link, such as librt, are part of the C library.
  for flag in "${flags[@]}"; do
    if [ -e "$SYSROOT/$folder/lib${flag#-l}.so" ]; then
      links+=("$SYSROOT/$folder/lib${flag#-l}.so")
    fi
  done
  # The archive needs this release of Abseil, whose symbols contain its version.
  links+=("$(realpath "$SYSROOT/$folder/libabsl_base.so")")
  owners=$(dpkg-query -S "${links[@]}" | cut -d: -f1 | sort -u | paste -sd,)
  echo "libraries:Depends=$owners" > debian/substvars
}

say "Packing $package"
control=$(< "$here/control")
echo "${control/@maintainer@/"$maintainer"}" > debian/control
cat > debian/changelog << END
barnabas ($VERSION) bookworm; urgency=medium

  * Version $VERSION. The history of the source repository lists the changes.

 -- $maintainer  $(date -R -d "@$SOURCE_DATE_EPOCH")
END

case $package in
  barnabas) add_command_line ;;
  barnabas-server) add_servers ;;
  libbarnabas-dev) add_library ;;
  *) fail "there is no package $package; $here/control lists the packages" ;;
esac
gzip -9n < debian/changelog | put "usr/share/doc/$package/changelog.gz"
put "usr/share/doc/$package/copyright" < "$here/copyright"

(cd "$tree" && find . -type f ! -path './DEBIAN/*' ! -path './etc/*' \
  -printf '%P\0' | sort -z | xargs -0 md5sum) > "$tree/DEBIAN/md5sums"
dpkg-gencontrol "-p$package" "-P$tree"
chmod -R u=rwX,go=rX,g-s "$tree"
find "$tree" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zgzip -z5 --build "$tree" "$output" > /dev/null
