using OrleansKv.Hosting.Backups;

namespace OrleansKv.Hosting.Tests;

/// <summary>docs/backup.md, The folder. The tests write the kernel's table of mounts themselves.</summary>
public sealed class BackupMountTests : IDisposable
{
    private const string Root = "1 0 8:1 / / rw - ext4 /dev/sda1 rw";

    private readonly TempFolder _folder = new();
    private readonly string _share;
    private readonly string _data;

    public BackupMountTests()
    {
        _share = Directory.CreateDirectory(_folder["the share"]).FullName;
        _data = Directory.CreateDirectory(_folder["data"]).FullName;
    }

    private string Share => $"2 1 0:50 / {Escape(_share)} rw - nfs4 nas:/kv rw";

    private string BoundOntoItself => $"2 1 8:1 {Escape(_share)} {Escape(_share)} rw - ext4 /dev/sda1 rw";

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("/", "2 1 8:1 /mnt/nas /mnt/nas")]
    [InlineData("/mnt/nas", "2 1 0:50 / /mnt/nas", "3 2 0:50 /kv /mnt/nas/kv")]
    [InlineData("/mnt/nas", "2 1 8:1 /mnt/nas /mnt/nas", "3 2 0:50 / /mnt/nas")]
    [InlineData("/mnt/nas", "2 1 8:1 /mnt/nas/kv /mnt/nas/kv", "3 1 0:50 / /mnt/nas")]
    [InlineData("/", "3 2 8:1 /mnt/nas /mnt/nas", "2 1 0:50 / /mnt/nas")]
    [InlineData("/mnt", "2 1 8:2 /@ /mnt", "3 2 8:2 /@/nas /mnt/nas")]
    [InlineData("/mnt/nas", "2 1 8:1 /srv /mnt/nas")]
    [InlineData("/mnt", "2 1 8:1 /mnt /mnt rw - btrfs /dev/sda1 rw,subvolid=257")]
    [InlineData("/", "2 1 0:50 / /mnt/na")]
    public void Only_a_mount_that_leads_to_other_files_counts(string expected, params string[] mounts) =>
        Assert.Equal(expected, new MountTable([.. mounts, Root]).PlaceOf("/mnt/nas/kv").MountPoint);

    [Fact]
    public void A_mount_point_may_have_any_name()
    {
        var random = new Random(1);
        for (var round = 0; round < 500; round++)
        {
            var point = "/" + random.GetString("a04 \t\n\\é#", random.Next(1, 12));
            var table = new MountTable([Root, $"2 1 0:50 / {Escape(point)} rw"]);
            Assert.Equal(new(point, "0:50", "/kv"), table.PlaceOf(point + "/kv"));
        }
    }

    [LinuxFact]
    public void The_bind_mount_of_systemd_is_not_taken_for_a_listed_share()
    {
        File.WriteAllText(_folder["fstab"], $"nas:/kv {Escape(_share)} nfs nofail 0 0\n");
        Assert.Contains("lists, is not mounted", ProblemOf(_share, BoundOntoItself));
        Assert.Null(ProblemOf(_share, Share));
    }

    [LinuxFact]
    public void A_noted_mount_point_is_local_only_if_it_has_a_later_backup()
    {
        var backup = Path.Combine(_share, "orleanskv-1.backup");
        File.WriteAllText(backup, "");
        File.SetLastWriteTimeUtc(backup, DateTime.UnixEpoch.AddDays(1));
        Assert.Null(ProblemOf(_share, Share));
        Assert.Contains("is no longer mounted", ProblemOf(_share, BoundOntoItself));
        File.SetLastWriteTimeUtc(_folder["data/backup-mount"], DateTime.UnixEpoch);
        Assert.Null(ProblemOf(_share, BoundOntoItself));
    }

    [LinuxFact]
    public void No_link_or_mount_may_lead_into_the_data_folder()
    {
        var link = Directory.CreateSymbolicLink(_folder["link"], _data).FullName;
        Assert.Contains("is in the data folder", ProblemOf(link));
        Assert.Contains("is in the data folder", ProblemOf(Path.Combine(link, "backups")));
        Assert.Contains("is in the data folder", ProblemOf(_share, $"2 1 8:1 {Escape(_data)}/b {Escape(_share)}"));
        Assert.Empty(Directory.GetFileSystemEntries(_data));
    }

    private static string Escape(string path) =>
        path.Replace("\\", @"\134").Replace(" ", @"\040").Replace("\t", @"\011").Replace("\n", @"\012");

    private string? ProblemOf(string folder, params string[] mounts)
    {
        File.WriteAllLines(_folder["mounts"], [Root, .. mounts]);
        return Record.Exception(new BackupMount(folder, _data, _folder["fstab"], _folder["mounts"]).Check)?.Message;
    }
}
