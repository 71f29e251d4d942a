# Writes the code blocks of a page into a directory, exactly as they are printed. The first line of
# each block is a comment with the name of its file.
#
#   awk -v languages='java|properties' -v directory=DIRECTORY -f examples.awk PAGE
/^```/ { wanted = $0 ~ "^```(" languages ")$"; file = ""; next }
wanted && file == "" { file = directory "/" $2 }
wanted { print > file }
