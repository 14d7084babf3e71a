using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// Moves data that must no longer be served into the subdirectories <c>aside-1</c>, <c>aside-2</c> and so on. Nothing is ever deleted.
/// </summary>
/// <remarks>
/// <para>The target is inside the data directory, not next to it, because the data directory may be a mount point, which cannot be renamed
/// and has no sibling on the same file system.</para>
/// <para>Moving a whole directory takes several steps, so the marker file <c>retired</c> is made durable first and moved last. A start that
/// finds the marker resumes the move. A store's <c>CURRENT</c> file is moved before its other files, so a partly moved store can never be
/// opened.</para>
/// </remarks>
internal sealed class AsideMove(IFileSystem files, string path)
{
    private const string Marker = "retired";
    private const string LockName = "LOCK";
    private const string CurrentName = "CURRENT";
    private const int StoresLimit = 64;

    /// <summary>Marks the directory so that the next start moves it aside. Durable on return.</summary>
    /// <param name="reason">A human-readable reason, which is kept with the data.</param>
    public void Retire(string reason)
    {
        var retired = new Wire.RetiredDirectory { Reason = reason, Place = FirstFreePlace() };
        CheckedFile.Write(files, Path.Combine(path, Marker), retired.ToByteArray());
    }

    /// <summary>Moves the directory aside if it is marked.</summary>
    /// <returns>The data's new location and the reason; null if the directory is not marked.</returns>
    public (string Target, string Reason)? FinishRetirement()
    {
        if (ReadMarker() is not { } retired) return null;
        var target = PathOf(retired.Place);
        for (var index = 0; index < StoresLimit; index++) MoveFiles(StoreName(index), target);
        files.CreateDirectory(target);
        foreach (var name in files.ListFiles(path).Where(name => name is not (LockName or Marker)))
            files.Rename(Path.Combine(path, name), Path.Combine(target, name));
        files.SyncDirectory(target);
        files.SyncDirectory(path);
        files.Rename(Path.Combine(path, Marker), Path.Combine(target, Marker));
        files.SyncDirectory(target);
        files.SyncDirectory(path);
        return (target, retired.Reason);
    }

    /// <summary>Moves the files of one store aside. Returns their new directory.</summary>
    public string MoveStore(int index)
    {
        var target = PathOf(FirstFreePlace());
        MoveFiles(StoreName(index), target);
        return Path.Combine(target, StoreName(index));
    }

    private Wire.RetiredDirectory? ReadMarker()
    {
        try
        {
            return CheckedFile.Read(files, Path.Combine(path, Marker)) is { } bytes ? Wire.RetiredDirectory.Parser.ParseFrom(bytes) : null;
        }
        catch (Exception corruption) when (corruption is InvalidDataException or InvalidProtocolBufferException)
        {
            // The marker's existence is reason enough to move the directory.
            return new Wire.RetiredDirectory { Reason = $"the reason cannot be read: {corruption.Message}", Place = FirstFreePlace() };
        }
    }

    private static string StoreName(int index) => FormattableString.Invariant($"store-{index}");

    private void MoveFiles(string store, string target)
    {
        var (from, to) = (Path.Combine(path, store), Path.Combine(target, store));
        var names = files.ListFiles(from).Where(name => name != LockName).OrderByDescending(name => name == CurrentName).ToList();
        if (names.Count == 0) return;
        files.CreateDirectory(to);
        foreach (var name in names)
        {
            files.Rename(Path.Combine(from, name), Path.Combine(to, name));
            if (name != CurrentName) continue;
            files.SyncDirectory(to);
            files.SyncDirectory(from);
        }

        files.SyncDirectory(to);
        files.SyncDirectory(from);
    }

    private string PathOf(uint place) => Path.Combine(path, FormattableString.Invariant($"aside-{place}"));

    private uint FirstFreePlace()
    {
        for (var place = 1u; ; place++)
        {
            var aside = PathOf(place);
            var isFree = files.ListFiles(aside).Count == 0
                && Enumerable.Range(0, StoresLimit).All(index => files.ListFiles(Path.Combine(aside, StoreName(index))).Count == 0);
            if (isFree) return place;
        }
    }
}
