import sys

print(sys.prefix, len(sys.argv[1:]))
