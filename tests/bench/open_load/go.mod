module ringleader.invalid/open-load

go 1.22
