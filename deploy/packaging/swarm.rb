# The Homebrew formula of the client. deploy/release fills in the values of a release, and deploy/client reads the
# dependencies.
class Swarm < Formula
  desc "Client of a cluster manager that is compatible with Docker's swarm mode"
  homepage "@URL@"
  url "@URL@/source/swarm_@VERSION@.tar.gz"
  version "@VERSION@"
  sha256 "@SHA256@"
  license "Apache-2.0"

  depends_on "cmake" => :build
  depends_on "ninja" => :build
  depends_on "pkgconf" => :build
  depends_on "protobuf" => :build
  depends_on "curl" # that of macOS does not use OpenSSL
  depends_on "jansson"
  depends_on "libnghttp2"
  depends_on "libsodium"
  depends_on "libuv"
  depends_on "libyaml"
  depends_on "nettle"
  depends_on "openssl@3"
  depends_on "pcre2"
  depends_on "protobuf-c"
  depends_on "zlib" # that of macOS has no file for pkg-config

  on_macos do
    depends_on "llvm" => :build if DevelopmentTools.clang_build_version < 1700
  end

  fails_with :clang do
    build 1699
    cause "Requires C23 with #embed"
  end

  fails_with :gcc do
    version "15"
    cause "Requires GCC 16"
  end

  def install
    # The machines download their package from this release, and verify it with this key.
    inreplace "cli/provision/release.c", "@SWARM_RELEASE@", '@URL@\n@KEY@\n'
    system "cmake", "-S", ".", "-B", "build", "-G", "Ninja", "-DSWARM_CLIENT_ONLY=ON", *std_cmake_args
    system "cmake", "--build", "build"
    system "cmake", "--install", "build"
  end

  test do
    assert_match version.to_s, shell_output("#{bin}/swarm --version")
  end
end
