# Reads dpkg's status file. Prints the versions of the packages whose headers
# only this folder includes.
/^Package:/ { name = $2 }
/^Version:/ && name ~ /^lib(curl4-openssl|expat1)-dev$/ { print name, $2 }
