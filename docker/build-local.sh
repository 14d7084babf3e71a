#!/usr/bin/env bash
# Builds the image without access to an image registry. It creates the two base images for docker/Dockerfile from a debootstrap install of
# Debian and the local .NET SDK, and takes packages from the local NuGet cache where possible.
#   docker/build-local.sh [NAME]       needs root on a Debian-based system, buildah and debootstrap; NAME defaults to akkakv
#   docker/smoke.sh image NAME         tests the result
set -euo pipefail
cd "$(dirname "$0")/.."

name=${1:-akkakv}
suite=${SUITE:-bookworm}
dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
packages=${NUGET_PACKAGES:-$HOME/.nuget/packages}
sdk=localhost/akkakv-base-sdk
runtime=localhost/akkakv-base-runtime
# These options work both inside containers and on plain hosts.
export BUILDAH_ISOLATION=${BUILDAH_ISOLATION:-chroot}

say() { echo "build: $*"; }

# Commits a container as an image.
commit() {
  # Use invariant globalization, because the SDK would look for ICU and this Debian does not include it.
  buildah config --env DOTNET_ROOT=/usr/share/dotnet --env DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 \
    --env DOTNET_NOLOGO=1 --env DOTNET_CLI_TELEMETRY_OPTOUT=1 "$1"
  buildah commit --quiet --format docker --rm "$1" "$2" >/dev/null
}

if ! buildah inspect --type image "$runtime" >/dev/null 2>&1; then
  root=$(mktemp -d)
  trap 'rm -rf "$root"' EXIT
  say "installing Debian ($suite)"
  # The libraries that .NET links to, and the CA certificates for verifying servers.
  debootstrap --variant=minbase --include=ca-certificates,libssl3,libstdc++6,zlib1g,tzdata "$suite" "$root" ${MIRROR:+"$MIRROR"} >/dev/null
  rm -rf "$root"/var/cache/apt/* "$root"/var/lib/apt/lists/* "$root"/usr/share/{doc,man,locale,info}/* "$root"/dev/*
  ln -s ../share/dotnet/dotnet "$root/usr/bin/dotnet"
  # A private network may use its own CAs.
  cp -rL /etc/ssl/certs/. "$root/etc/ssl/certs/" 2>/dev/null || true
  say "creating $runtime"
  container=$(buildah from scratch)
  buildah copy --quiet "$container" "$root" / >/dev/null
  for part in dotnet host shared; do buildah copy --quiet "$container" "$dotnet/$part" "/usr/share/dotnet/$part" >/dev/null; done
  commit "$container" "$runtime"
fi

if ! buildah inspect --type image "$sdk" >/dev/null 2>&1; then
  say "creating $sdk"
  container=$(buildah from --pull-never "$runtime")
  for part in sdk sdk-manifests packs templates; do buildah copy --quiet "$container" "$dotnet/$part" "/usr/share/dotnet/$part" >/dev/null; done
  commit "$container" "$sdk"
fi

say "building $name"
mkdir -p "$packages"
buildah build --format docker --pull-never --layers \
  --build-arg SDK_IMAGE="$sdk" --build-arg RUNTIME_IMAGE="$runtime" --volume "$packages:/root/.nuget/packages" \
  -f docker/Dockerfile -t "$name" .
buildah images "$name"
