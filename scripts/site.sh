# shellcheck shell=bash
# site.sh: builds and tests the manual's site. Sourced by run and test, after packages.sh.

SITE=build/site/html

# build_site [TROUPECTL]: ./test site needs no build, so its site lists no commands and settings.
build_site() {
  require_tools python3 node
  install_packages packages-site.txt
  python3 scripts/site/build_site.py "$@"
}

# run_site TROUPECTL
run_site() {
  build_site "$1" || die "the site could not be built"
  say "The site is in $SITE. To read and search it at http://127.0.0.1:8000/, run:"
  say "  python3 -m http.server --bind 127.0.0.1 --directory $SITE"
}

check_site() {
  install_packages packages-console.txt
  build_site && python3 tests/docs/site_links.py "$SITE" && python3 tests/docs/site_tabs.py "$SITE"
}

test_site() { count_command check_site; }
