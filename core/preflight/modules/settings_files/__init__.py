"""Edit the keys of a JSON or INI file, and keep every other byte. This is ``file_key``'s pure part.

The libraries that keep a file's formatting do not fit. json-five needs 14 seconds for a megabyte,
and a compiled dependency, which a bundle cannot have. ConfigUpdater and iniparse refuse a file
without sections. ConfigUpdater also drops the comment, the spacing and the CR of an edited line.
"""
