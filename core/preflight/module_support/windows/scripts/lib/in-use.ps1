# Sharing and lock violations, the three errors of ReplaceFile, and a memory-mapped file.
$inUse = 0x80070020, 0x80070021, 0x80070497, 0x80070498, 0x80070499, 0x800704C8
