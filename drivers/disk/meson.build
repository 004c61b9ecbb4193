# SPDX-License-Identifier: BSD-3-Clause
#
# Files, by plain system calls.
disk_posix_sources = files('posix.c', 'posix_calls.c', 'posix_directory.c', 'posix_level.c', 'posix_roster.c',
    'posix_segment.c', 'posix_upkeep.c')
disk_posix = static_library('torc_disk_posix', disk_posix_sources,
  c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: [threads, isal], pic: true)
disk_posix_dep = declare_dependency(link_with: disk_posix, include_directories: [include, root],
  dependencies: [threads, isal])

# The same, written through io_uring.
disk_files = [disk_posix]
disk_files_args = []
disk_sources = disk_posix_sources + files('open.c')  # for tests/stress
if liburing.found()
  disk_uring = static_library('torc_disk_uring', files('uring.c'), c_args: '-D_GNU_SOURCE',
    include_directories: [include, root], dependencies: liburing, pic: true)
  disk_files += disk_uring
  disk_sources += files('uring.c')
  disk_files_args += '-DTORC_HAVE_URING'
endif

# Whichever of the two serves here.
disk_open = static_library('torc_disk_open', files('open.c'), c_args: ['-D_GNU_SOURCE'] + disk_files_args,
  include_directories: [include, root], pic: true)
disk_files += disk_open
disk_files_dep = declare_dependency(link_with: disk_files, include_directories: [include, root],
  dependencies: [threads, isal, liburing])

# A disk that does not exist, for tests and the simulator.
disk_sim = static_library('torc_disk_sim', files('sim.c'),
  include_directories: [include, root])
disk_sim_dep = declare_dependency(link_with: disk_sim, include_directories: [include, root])
