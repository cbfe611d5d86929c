// Shell scripts, Unix sockets and POSIX file modes.
[assembly: System.Runtime.Versioning.SupportedOSPlatform("linux")]

// Some tests set environment variables of the process.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
