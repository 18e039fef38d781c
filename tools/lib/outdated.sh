# For tools/package: finds the installed packages for which apt has an update.

# fetch_lists FOLDER: fetches apt's lists, at most once an hour. The lists of the
# system may be old, and only root can update them.
fetch_lists() {
  mkdir -p "$1/lists/partial" || return
  [ -z "$(find "$1" -maxdepth 1 -name fetched -mmin -60)" ] || return 0
  cat > "$1/apt.conf" << END
#clear APT::Update;
#clear Acquire::IndexTargets::deb::DEP-11;
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Acquire::Retries "0";
Dir::State::lists "$1/lists";
Dir::Cache "$1";
END
  timeout 60 apt-get -qq -c "$1/apt.conf" update --error-on=any < /dev/null >&2 &&
    touch "$1/fetched"
}

# warn_about_outdated PACKAGE…
warn_about_outdated() {
  local lists=(-c "$CACHE/apt/apt.conf") updates sudo=''
  fetch_lists "$CACHE/apt" || {
    say "warning: apt could not fetch its package lists. The check for outdated \
libraries uses the lists of the system, and may miss updates."
    lists=()
  }
  updates=$(LC_ALL=C apt-cache "${lists[@]}" policy "$@" | awk '
    /^[^ ]/ { name = $1; sub(/:$/, "", name) }
    $1 == "Installed:" { installed = $2 "" }
    $1 == "Candidate:" && $2 != installed && $2 != "(none)" {
      print "  " name, installed, "->", $2
    }') || {
    say "warning: apt-cache failed, so the libraries may be outdated."
    return
  }
  [ -n "$updates" ] || return 0
  [ "$(id -u)" -eq 0 ] || sudo='sudo '
  say "warning: the packages contain outdated libraries:
$updates
Update them with this command. Then run tools/package without --programs and
--library, so that it links the programs again.
  ${sudo}apt-get update && ${sudo}apt-get install --only-upgrade\
$(awk '{ printf " %s", $1 }' <<< "$updates")"
}
