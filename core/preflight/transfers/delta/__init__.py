"""Send only what a target lacks, with no program of ours there.

The controller cuts a large file where its content says so, which means that an insertion moves no
later cut. The lengths and hashes of the pieces are the file's *chunk list* (``chunks.py``). The
target stores that list under the file's SHA-256, so any controller can later learn what the old
file contains without having seen it.

An update chooses for each file what it can be built from (``bases.py``). The same content under
another name is copied. Otherwise two lists give the ranges that the old file has, and the rest is
new. A file without an old version is all new, and takes this path only if it compresses.
A small file is at most copied; see ``small_files.py``.
Files under 64 kB are sent whole, and so are video, image and audio files under 4 MiB, and the
source of a ``file`` task under 1 MiB.

An old file has no list if it came another way, or if it rarely changes in part, as a film does.
If a few samples of it occur in the new file, the target reports checksums of fixed blocks, and the
controller searches for those (``blocks.py``). That is more work for both. It happens even on a fast
line, since only the first upload shows the speed.

The ranges of all files are divided into *patches* of bounded size (``patches.py``). A patch's new
bytes form its *payload*, which is compressed and uploaded like any staged file. The target then
copies ranges from the payload and the old files (``patcher.py``). It writes each file from front to
back, so the length of a staged file still says where to resume. Whole files that compress travel
as patches too, if they have 4 MiB together. Their uploads show the speed of the line.

Nothing here is trusted. ``staging.py`` uploads what ``sender.py`` has left out, verifies all
checksums, and sends a wrong file again, whole. A stale list or an edited old file only costs time.

An operator's check takes the same steps up to the patches (``planner.py``), and estimates their
payloads from samples (``estimate.py``). Of the files without a list it searches only media, on
POSIX in coarse blocks.

Lists, ranges and payloads depend on content alone, so all targets share them (``cache.py``).

Sizes and limits:

- The target gets a list for each file of 1 MiB or more, except videos, images and audio. In a
  folder, a file that compresses gets one from 64 kB. A list takes about 0.3 % of its file.
- The folders of the lists are private. ``docs/internals/architecture.md`` has their paths.
- Without a list, a file is compared in up to 8,192 blocks. On a LAN, that can be slower than
  sending them. A video with new sound or another container is sent nearly whole if it is longer
  than five minutes, because the blocks then outgrow its frames.
- ``file`` with ``validate`` also sends a whole copy to validate.
- The local transport, and so a bundle, copies plainly and leaves no lists.
"""
