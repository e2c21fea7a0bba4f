"""Folder comparison, resumable uploads, downloads and archives, shared by the file modules."""
