using OrleansKv.Storage.Tests;

// The test runner loads this assembly without calling this. A test that needs a process to kill starts it.
if (args is [KilledProcessTests.Verb, var folder]) KilledProcessTests.Commit(folder);
if (args is [CrashPointTests.Verb, var data, var backup, var recycles])
    await CrashPointTests.WorkAsync(data, backup, bool.Parse(recycles));
