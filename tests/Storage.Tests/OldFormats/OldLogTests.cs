using System.Buffers.Binary;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// RocksDB's own logs, as releases before 2.0 left them after a crash: plain or recycled, and with changed bytes.
/// </summary>
public sealed class OldLogTests : IDisposable
{
    private const int Keys = 12;

    private readonly TempFolder _folder = new();

    public OldLogTests() =>
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, Samples.Tiny, DiskLevels.WriteAheadLog - 1);

    public void Dispose() => _folder.Dispose();

    [Theory, InlineData(false), InlineData(true)]
    public void A_store_that_has_lost_a_log_with_commits_is_refused_unchanged(bool hasLostPower)
    {
        using (var store = Open(_folder, isRecycled: false))
        {
            store.PutAll(Samples.Keys(Keys), 1, "flushed");
            store.Flush();
            File.Copy(_folder.Mark, _folder["older mark"]);
            store.PutAll(Samples.Keys(Keys), 2, "only in the log");
        }
        if (hasLostPower) File.Copy(_folder["older mark"], _folder.Mark, overwrite: true);
        Array.ForEach(Directory.GetFiles(_folder.Database, "*.log"), File.Delete);
        var before = _folder.Content();

        Assert.True(Assert.Throws<StoreException>(() => Open(_folder, isRecycled: false)).IsDamage);
        using (var salvage = StoreSalvage.Open(_folder.Path)) Assert.NotNull(salvage.Loss);
        Assert.Equal(before, _folder.Content());
    }

    /// <summary>Until then the older release must be able to run on the folder again (rule R146).</summary>
    [Fact]
    public void The_new_log_is_used_only_from_the_commit_that_enters_level_6()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(Keys), 1, "old");
        Assert.DoesNotContain(_folder.Segments, File.Exists);
        store.Commit(new() { Level = DiskLevels.WriteAheadLog });
        for (var i = 0; i < Keys; i++) store.Put(Samples.Key(i), Samples.Accepted(100 + i, "newest"));

        using var crashed = _folder.Copy();
        Array.ForEach(Directory.GetFiles(crashed.Database, "*.log"), File.Delete);
        Assert.False(IsNoticed(crashed, isRecycled: false));
        AssertNewest(crashed, isRecycled: false, "the commits of the new log");
    }

    /// <summary>Types of a recycled log, in the second record: the first says which kind of log it is.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(11)]
    [InlineData(131)]
    public async Task A_record_with_a_type_of_the_other_kind_is_reported_and_the_rest_recovered(byte type)
    {
        Fill(isRecycled: false);
        var log = NewestLog(_folder);
        var bytes = File.ReadAllBytes(log);
        var records = Records(bytes).Where(at => bytes[at + 6] == 1).ToArray();
        bytes[records[1] + 6] = type;
        File.WriteAllBytes(log, bytes);
        var before = _folder.Content();

        var damage = await Assert.ThrowsAsync<StoreException>(
            () => Task.Run(() => Open(_folder, false).Dispose()).Soon());
        Assert.True(damage.IsDamage, damage.ToString());
        Assert.Contains($"{Path.GetFileName(log)} has an unknown record at {records[1]}", damage.Message);

        using var salvage = await Task.Run(() => StoreSalvage.Open(_folder.Path)).Soon();
        Assert.Contains("has an unknown record", salvage.Loss, StringComparison.Ordinal);
        Assert.Equal(Keys, salvage.Entries().Count());
        Assert.Equal(before, _folder.Content());
    }

    /// <summary>One byte of a log is changed to any other value.</summary>
    [Theory, Tier(2)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_changed_byte_never_hangs_a_start_and_never_hides_a_commit(bool isRecycled)
    {
        Fill(isRecycled);
        var random = new Random(7);
        var whole = File.ReadAllBytes(NewestLog(_folder));
        int[] types = [.. Records(whole).Select(at => at + 6)];
        var noticed = 0;
        for (var i = 0; i < 60; i++)
        {
            using var damaged = _folder.Copy();
            var bytes = (byte[])whole.Clone();
            var at = i % 3 == 0 ? types[random.Next(types.Length)] : random.Next(bytes.Length);
            var change = (byte)random.Next(1, i % 2 == 0 ? 16 : 256);
            bytes[at] ^= change;
            File.WriteAllBytes(NewestLog(damaged), bytes);
            var isNoticed = await Task.Run(() => IsNoticed(damaged, isRecycled)).Soon();
            if (isNoticed) noticed++;
            else AssertNewest(damaged, isRecycled, $"case {i}: byte {at} ^ {change}");
            using var salvage = await Task.Run(() => StoreSalvage.Open(damaged.Path)).Soon();
            Assert.True(isNoticed || salvage.Entries().Count() == Keys);
        }
        Assert.InRange(noticed, 20, 60);
    }

    /// <summary>
    /// Two logs are needed then. In one that was written over a longer one, records of that one follow.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_crash_while_rows_are_written_to_files_loses_nothing_and_a_missing_log_is_a_loss(bool isRecycled)
    {
        var random = new Random(11);
        var revision = 0;
        using var store = Open(_folder, isRecycled);
        for (var round = 0; round < Effort.Of(usually: 4, inLongRuns: 12); round++)
        {
            for (var i = random.Next(4); i >= 0; i--) Put(random.Next(6000));
            if (random.Next(2) == 0) store.Flush(); // its log is no longer needed
            store.PauseFlushes();
            var older = NewestLog(_folder);
            for (var size = random.Next(2000); NewestLog(_folder) == older;) Put(size);
            for (var i = random.Next(3); i >= 0; i--) Put(random.Next(100));
            using var crashed = _folder.Copy();
            using var damaged = _folder.Copy();
            store.ResumeFlushes();
            using (var reopened = Open(crashed, isRecycled))
            {
                Assert.Null(reopened.Loss);
                Assert.Equal(revision, reopened.Read(Samples.Key(3))!.Entry!.Revision);
            }
            File.Delete(Path.Combine(damaged.Database, Path.GetFileName(older)));
            Assert.True(IsNoticed(damaged, isRecycled), $"round {round}: {older}");
        }

        void Put(int size) => store.PutAll(Samples.Keys(10), ++revision, new string('x', size));
    }

    /// <summary>RocksDB takes the zeros for padding, and then finds the log longer than its successor says.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public void The_remains_behind_a_recycled_log_cost_no_commit_and_hide_no_damage(bool isDamaged)
    {
        using var crashed = CrashWithTwoLogs(isRecycled: true, out var older);
        var bytes = File.ReadAllBytes(older);
        if (isDamaged) bytes.AsSpan(Records(bytes).Last()).Clear();
        File.WriteAllBytes(older, [.. bytes, .. new byte[500]]);
        if (isDamaged) Assert.True(IsNoticed(crashed, isRecycled: false));
        else
        {
            Assert.False(IsNoticed(crashed, isRecycled: false));
            AssertNewest(crashed, isRecycled: false, "the commits of the newer log");
        }
    }

    [Fact]
    public void A_start_on_a_damaged_log_keeps_the_later_commits_for_a_recovery()
    {
        using var crashed = CrashWithTwoLogs(isRecycled: false, out var older);
        var bytes = File.ReadAllBytes(older);
        bytes[^1] ^= 1;
        File.WriteAllBytes(older, bytes);
        for (var start = 0; start < 2; start++)
        {
            using var store = Open(crashed, isRecycled: false);
            Assert.Contains("was synced up to commit", store.Loss, StringComparison.Ordinal);
        }
        using var salvage = StoreSalvage.Open(crashed.Path);
        Assert.Equal(Keys, salvage.Entries().Count(found => found.Value.Revision >= 100));
    }

    [Fact]
    public void A_recovery_finds_the_keys_after_a_clear_whose_own_commit_is_damaged()
    {
        long endOfClear;
        using (var store = RocksStore.Open(_folder.Path, Samples.A, new() { OldLog = OldLog.Plain }))
        {
            store.Put(Samples.Key(0), Samples.Accepted(1, "cleared"));
            store.Commit(new() { State = new(2, default) });
            endOfClear = new FileInfo(NewestLog(_folder)).Length;
            var row = Samples.Accepted(2, new string('x', 40_000)); // the damage costs the rest of its block
            for (var i = 1; i <= 2; i++) store.Put(Samples.Key(i), row with { Entry = row.Entry! with { Epoch = 2 } });
        }
        var bytes = File.ReadAllBytes(NewestLog(_folder));
        bytes[endOfClear - 1] ^= 1;
        File.WriteAllBytes(NewestLog(_folder), bytes);
        using var salvage = StoreSalvage.Open(_folder.Path);
        Assert.Equal([Samples.Key(2)], salvage.Entries().Select(found => found.Key));
    }

    /// <summary>The files of a store whose newest commits are in a second log, before the first is flushed.</summary>
    private TempFolder CrashWithTwoLogs(bool isRecycled, out string older)
    {
        using var store = Open(_folder, isRecycled);
        store.PutAll(Samples.Keys(Keys), 1, "older");
        store.PauseFlushes();
        var name = Path.GetFileName(NewestLog(_folder));
        store.Database.Flush(waits: false);
        for (var i = 0; i < Keys; i++) store.Put(Samples.Key(i), Samples.Accepted(100 + i, "newest"));
        var crashed = _folder.Copy();
        store.ResumeFlushes();
        older = Path.Combine(crashed.Database, name);
        return crashed;
    }

    private void Fill(bool isRecycled)
    {
        using var store = Open(_folder, isRecycled);
        for (var i = 0; i < 3; i++)
        {
            store.PutAll(Samples.Keys(Keys), i + 1, new string('x', 200));
            store.Flush();
        }
        for (var i = 0; i < Keys; i++) store.Put(Samples.Key(i), Samples.Accepted(100 + i, "newest"));
    }

    private static void AssertNewest(TempFolder folder, bool isRecycled, string what)
    {
        using var store = Open(folder, isRecycled);
        for (var i = 0; i < Keys; i++)
            Assert.True(store.Read(Samples.Key(i))?.Entry?.Revision == 100 + i, what);
    }

    /// <summary>Whether the store is refused, or says that it has lost something.</summary>
    private static bool IsNoticed(TempFolder folder, bool isRecycled)
    {
        try
        {
            using var store = Open(folder, isRecycled);
            return store.Loss is not null;
        }
        catch (StoreException)
        {
            return true;
        }
    }

    private static RocksStore Open(TempFolder folder, bool isRecycled) => RocksStore.Open(
        folder.Path, Samples.A, Samples.Tiny with { OldLog = isRecycled ? OldLog.Recycled : OldLog.Plain });

    private static string NewestLog(TempFolder folder) => Directory.GetFiles(folder.Database, "*.log").Max()!;

    /// <summary>Where the records of a log begin.</summary>
    private static IEnumerable<int> Records(byte[] log)
    {
        for (var at = 0; at + 11 < log.Length && log[at + 6] != 0;)
        {
            yield return at;
            var header = log[at + 6] is > 4 and not 130 ? 11 : 7;
            at += header + BinaryPrimitives.ReadUInt16LittleEndian(log.AsSpan(at + 4));
        }
    }
}
