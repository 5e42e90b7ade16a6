#!/usr/bin/env bash
# cargo-generate-rpm 0.21.1: an asset with `dir = true`, a key that its parser takes and its README does not name, ends the
# run with an error that names no file. So a package can't own a folder, and rpm leaves its folders behind.
#
# Expected: a package that owns /usr/share/demo.
# Seen:     "No such file or directory (os error 2)": the folder is added as a file with the empty path.
# Needs cargo and a C compiler. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cargo install --quiet --debug --locked --root . cargo-generate-rpm@0.21.1

package() {
    printf '[package]\nname = "demo"\nversion = "1.0.0"\nlicense = "MIT"\ndescription = "Demo"\n' >Cargo.toml
    printf '[package.metadata.generate-rpm]\nauto-req = "no"\nassets = [%s]\n' "$1" >>Cargo.toml
    bin/cargo-generate-rpm --output demo.rpm 2>&1
}
package '{ source = "Cargo.toml", dest = "/usr/share/demo/", mode = "644" }'
seen=$(package '{ dest = "/usr/share/demo", dir = true, mode = "755" }') || true
echo "$seen"
[ "$seen" = "No such file or directory (os error 2)" ]
