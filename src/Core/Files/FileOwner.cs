using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv;

/// <summary>The user and group of a file, which .NET does not expose. They are determined only on Linux.</summary>
internal readonly record struct FileOwner(uint User, uint Group)
{
    public string UserName => NameOf(User);

    /// <summary>Finds the owner of a file or folder, or of a symbolic link itself.</summary>
    /// <returns>Null if the path does not exist or cannot be examined.</returns>
    public static FileOwner? Of(string path)
    {
        // Unlike struct stat, struct statx has the same layout on all processors.
        const int CurrentFolder = -100, NoFollow = 0x100, UserAndGroup = 0x18, UserAt = 5, GroupAt = 6;
        if (!OperatingSystem.IsLinux()) return null;
        var status = new uint[64];
        try
        {
            return Status(CurrentFolder, Encoding.UTF8.GetBytes(path + '\0'), NoFollow, UserAndGroup, status) == 0
                ? new(status[UserAt], status[GroupAt])
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null; // musl before 1.2.5
        }
    }

    /// <summary>Returns an error's message. If access to another user's file was denied, it names that user.</summary>
    public static string Explain(Exception error) =>
        // .NET has the path only in the message, in quotes.
        error is UnauthorizedAccessException && error.Message.Split('\'') is [_, .. var path, _]
        && DescribeIfForeign(string.Join('\'', path)) is { } owner
            ? $"{error.Message} {owner}"
            : error.Message;

    /// <summary>Names the owner of a path, or of the nearest folder above it that can be examined.</summary>
    /// <returns>A sentence with advice; null if this process's user is the owner, or the owner is unknown.</returns>
    public static string? DescribeIfForeign(string? path)
    {
        if (string.IsNullOrEmpty(path)) return null;
        if (Of(path) is not { } owner) return DescribeIfForeign(Path.GetDirectoryName(path));
        if (owner.User == OwnUser()) return null;
        return $"{path} belongs to the user {owner.UserName}, not to {NameOf(OwnUser())}. "
            + (owner.User == 0
                ? "If 'sudo kv' has created it, stop any nodes that root runs, and give their files back with chown."
                : "Run the command as that user.");
    }

    /// <returns>False if the file system or this process's privileges do not allow it.</returns>
    public bool TryApplyTo(SafeFileHandle file) => ChangeOwner((int)file.DangerousGetHandle(), User, Group) == 0;

    private static string NameOf(uint user)
    {
        const int BufferBytes = 16 * 1024;
        var entry = new nint[16]; // struct passwd, which begins with the name
        var buffer = Marshal.AllocHGlobal(BufferBytes);
        var isKnown = FindUser(user, entry, buffer, BufferBytes, out var found) == 0 && found != 0;
        var name = isKnown ? Marshal.PtrToStringUTF8(entry[0])! : $"{user}";
        Marshal.FreeHGlobal(buffer);
        return name;
    }

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Status(int folder, byte[] path, int flags, uint mask, [Out] uint[] status);

    [DllImport("libc", EntryPoint = "fchown")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ChangeOwner(int descriptor, uint user, uint group);

    [DllImport("libc", EntryPoint = "geteuid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern uint OwnUser();

    [DllImport("libc", EntryPoint = "getpwuid_r")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int FindUser(uint user, [Out] nint[] entry, nint buffer, nuint length, out nint found);
}
