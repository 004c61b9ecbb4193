# SPDX-License-Identifier: BSD-3-Clause
#
# Signatures of packets. libipsec-mb has no file for pkg-config.
crypt_deps = [crypto, threads]
crypt_args = ['-D_GNU_SOURCE']
if ipsec_mb.found()
  crypt_deps += ipsec_mb
  crypt_args += '-DTORC_HAVE_IPSEC_MB'
endif
crypt = static_library('torc_crypt', files('crypt.c', 'ipsec.c', 'libcrypto.c'), c_args: crypt_args,
  include_directories: [include, root], dependencies: crypt_deps, pic: true)
crypt_dep = declare_dependency(link_with: crypt, include_directories: [include, root], dependencies: crypt_deps)

# The files of a TLS server.
certificate_dep = declare_dependency(link_with: static_library('torc_certificate', files('certificate.c'),
  c_args: '-D_GNU_SOURCE', include_directories: [include, root], pic: true, build_by_default: false))
