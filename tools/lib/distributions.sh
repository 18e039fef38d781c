# The part of tools/setup that fetches the other systems on which
# tests/deploy/packages runs the programs. It uses functions of tools/setup.

# The tests need these for their containers.
DEBIAN_13_TOOLS=systemd,iproute2
# These are only downloaded, so a test fails if a package does not declare one.
DEBIAN_13_DEPENDENCIES=(
  adduser libc-ares2 libcjose0 libisal2 libjansson4 libsqlite3-0 libunwind8 openssl
)
# Red Hat's build of glibc, and the libgcc_s of the GCC in RHEL 9.
GLIBC_PACKAGES=(sysroot_linux-64=2.34 libgcc-ng=11)

# It uses the mirror and the proxy of this machine's apt.
fetch_debian_13() {
  local mirror
  # shellcheck disable=SC2016  # apt replaces this text
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' |
    awk '/^http/ && !found++')
  eval "$(apt-config shell http_proxy Acquire::http::Proxy \
    https_proxy Acquire::https::Proxy)"
  export http_proxy https_proxy
  umask 022
  # With the namespace, an interrupted run leaves no mount in the cache.
  unshare --mount /usr/sbin/debootstrap --variant=minbase \
    "--include=$DEBIAN_13_TOOLS" trixie root ${mirror:+"$mirror"} | tail -n 3 &&
    rm root/var/cache/apt/archives/*.deb &&
    apt-get -qq -o "Dir=$PWD/root" -o APT::Sandbox::User=root \
      -o "Dir::State::status=$PWD/root/var/lib/dpkg/status" \
      install --download-only --no-install-recommends \
      "${DEBIAN_13_DEPENDENCIES[@]}"
}

fetch_glibc() {
  fetch_conda "${GLIBC_PACKAGES[@]}" &&
    mkdir lib64 &&
    cp -L conda/all/lib/libgcc_s.so.1 \
      conda/all/x86_64-conda-linux-gnu/sysroot/lib64/{ld-linux*,lib[cm].so.6} lib64 &&
    rm -r conda
}

prepare_distributions() {
  if ! unshare --mount true 2> /dev/null; then
    say "The tests on Debian 13 and glibc 2.34 will be skipped: they need root."
    return
  fi
  install_packages debootstrap
  fetch_client debian_13 "$DEBIAN_13_TOOLS ${DEBIAN_13_DEPENDENCIES[*]}"
  if command -v micromamba > /dev/null && [ "$(uname -m)" = x86_64 ]; then
    fetch_client glibc "${GLIBC_PACKAGES[*]}"
  else
    say "The test on glibc 2.34 will be skipped: it needs micromamba and x86-64."
  fi
}
