using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// The layout of a target (FORMAT.md). Every name is built from a validated backup ID and a checksum, so nothing that is read from a target
/// can refer to a file outside it. Everything is validated as it is read. Thread-safe.
/// </summary>
/// <param name="target">The storage.</param>
/// <param name="key">The key with which every file is encrypted; null if none is.</param>
internal sealed class BackupRepository(IBackupTarget target, BackupKey? key = null)
{
    public const string DamagedError = "BackupDamaged";
    public const string WrongKeyError = "WrongBackupKey";
    public const string ArchivedError = "BackupArchived";

    private const string ForeignAdvice = "If the target's other backups have the key that you use, remove this file instead.";

    private const string ManifestFolder = "manifests";
    private const string DataFolder = "data";
    private const string CheckpointName = "pending";

    public IBackupTarget Target => target;

    public static CliException Damaged(string id, string problem) => new(
        ExitCode.Failed, $"Backup {id} is damaged: {problem}.",
        "Run `akkakv backup verify` to find an intact backup, and create a new one with --full.", DamagedError);

    public static CliException Incomplete(string id) => Damaged(id, "a file is missing or has the wrong size");

    /// <summary>A bad sector must not stop all further backups. If the whole target has failed, the next write fails too.</summary>
    public static bool IsUnreadable(CliException failure) => failure.Error is DamagedError or ArchivedError or "TargetFailed";

    /// <summary>True if reading a manifest has failed because of that file, and not because of the target.</summary>
    public static bool IsManifestUnusable(CliException failure) => failure.Error is DamagedError or WrongKeyError or ArchivedError;

    public CliException Archived(string id) => new(
        ExitCode.Failed, $"Backup {id} cannot be read, because the storage service has archived its files.",
        $"Restore {target.Location}/{ManifestName(id)} and the objects in {target.Location}/{FolderOf(id)}/ from the archive "
        + "(aws s3api restore-object), and likewise the backups that it builds on. Wait until they are available, and try again.",
        ArchivedError);

    /// <summary>The IDs of the completed backups, oldest first.</summary>
    public async Task<IReadOnlyList<string>> ListIdsAsync(CancellationToken cancellation) =>
        [.. (await ListCommitsAsync(cancellation)).Keys.Order(BackupId.Order)];

    /// <summary>For each completed backup, when its manifest was written, according to the target's clock.</summary>
    public async Task<Dictionary<string, DateTimeOffset>> ListCommitsAsync(CancellationToken cancellation) =>
        (await target.ListAsync(ManifestFolder, cancellation))
            .Select(listed => (Id: listed.Name[(ManifestFolder.Length + 1)..], listed.Modified))
            .Where(commit => BackupId.IsValid(commit.Id))
            .ToDictionary();

    /// <summary>Fails unless the newest readable backup has the same key, so that a target never mixes keys.</summary>
    public async Task CheckKeyAsync(IReadOnlyList<string> ids, CancellationToken cancellation)
    {
        foreach (var id in ids.Reverse())
        {
            try
            {
                if (await ReadManifestAsync(id, cancellation) is not null) return;
            }
            catch (CliException e) when (IsUnreadable(e))
            {
                // An older backup shows the key just as well.
            }
        }
    }

    /// <summary>Loads the manifests of a backup and its ancestors.</summary>
    public async Task<BackupChain> OpenAsync(string id, CancellationToken cancellation)
    {
        List<BackupManifest> chain =
        [
            (BackupId.IsValid(id) ? await ReadManifestAsync(id, cancellation) : null) ?? throw new CliException(
                ExitCode.Failed, $"{target.Location} has no backup with the ID {id}.", "Run `akkakv backup list` to see the IDs.",
                "BackupNotFound"),
        ];
        while (chain[^1].ParentId is { } parentId)
        {
            var parent = await ReadManifestAsync(parentId, cancellation) ?? throw Damaged(id, $"it needs {parentId}, which is missing");
            CheckParent(id, chain[^1], parent, chain.Count);
            chain.Add(parent);
        }

        return new BackupChain(this, chain);
    }

    /// <summary>Fails unless a link of a backup's chain is valid.</summary>
    /// <param name="id">The backup.</param>
    /// <param name="child">The newer end of the link.</param>
    /// <param name="parent">Its older end.</param>
    /// <param name="length">The number of backups in the chain on one side of the link.</param>
    public static void CheckParent(string id, BackupManifest child, BackupManifest parent, int length)
    {
        if (length >= BackupChain.MaximumLength) throw Damaged(id, $"it builds on more than {length - 1} other backups");
        if (parent.ClusterId != child.ClusterId) throw Damaged(id, $"it needs {parent.Id}, which is from another cluster");
    }

    public CliException NoBackups() => new(
        ExitCode.Failed, $"{target.Location} contains no backups.", "Check the target, or run `akkakv backup create`.", "BackupNotFound");

    /// <summary>Returns null if there is no such backup.</summary>
    public async Task<BackupManifest?> ReadManifestAsync(string id, CancellationToken cancellation)
    {
        try
        {
            if (await target.ReadAsync(ManifestName(id), ManifestCodec.MaximumBytes, cancellation) is not { } bytes) return null;
            var manifest = Decode(ManifestName(id), bytes);
            return manifest.Id != id ? throw new InvalidDataException($"it describes backup {manifest.Id}")
                : manifest.CompletedAt is null ? throw new InvalidDataException("it describes an unfinished backup")
                : manifest;
        }
        catch (InvalidDataException e)
        {
            throw Damaged(id, $"{ManifestName(id)} cannot be read, because {e.Message.TrimEnd('.')}");
        }
        catch (ArchivedObjectException)
        {
            throw Archived(id);
        }
    }

    /// <summary>Commits a backup.</summary>
    public Task WriteManifestAsync(BackupManifest manifest, CancellationToken cancellation) =>
        WriteAsync(ManifestName(manifest.Id), manifest, cancellation);

    public Task DeleteManifestAsync(string id, CancellationToken cancellation) => target.DeleteAsync(ManifestName(id), cancellation);

    /// <summary>The progress of an unfinished backup; null if there is none, or it is damaged or archived.</summary>
    public Task<BackupManifest?> ReadCheckpointAsync(CancellationToken cancellation) => ReadUnfinishedAsync(CheckpointName, cancellation);

    /// <summary>Reads the manifest of an unfinished backup; null if the file does not exist, or is damaged or archived.</summary>
    public async Task<BackupManifest?> ReadUnfinishedAsync(string name, CancellationToken cancellation)
    {
        try
        {
            var bytes = await target.ReadAsync(name, ManifestCodec.MaximumBytes, cancellation);
            return bytes is not null && Decode(name, bytes) is { CompletedAt: null } checkpoint ? checkpoint : null;
        }
        catch (Exception e) when (e is InvalidDataException or ArchivedObjectException)
        {
            return null;
        }
    }

    public Task WriteCheckpointAsync(BackupManifest checkpoint, CancellationToken cancellation) =>
        WriteAsync(CheckpointName, checkpoint, cancellation);

    public Task WriteUnfinishedAsync(string name, BackupManifest backup, CancellationToken cancellation) =>
        WriteAsync(name, backup, cancellation);

    public Task DeleteCheckpointAsync(CancellationToken cancellation) => target.DeleteAsync(CheckpointName, cancellation);

    public async Task<StoredFile> WriteFileAsync(string id, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        if (key is not null) content = key.Encrypt(content.Span, FolderOf(id));
        var file = StoredFile.Of(content.Span);
        await target.WriteAsync(FileName(id, file), content, cancellation);
        return file;
    }

    public async Task<IReadOnlyList<BackupEntry>> ReadDataAsync(string id, BackupSegment segment, CancellationToken cancellation) =>
        await ReadFileAsync(id, segment, segment.Data, SegmentFile.ReadData, entry => entry.Token, cancellation);

    public async Task<IReadOnlyList<EntryDigest>> ReadIndexAsync(string id, BackupSegment segment, CancellationToken cancellation) =>
        await ReadFileAsync(id, segment, segment.Index, SegmentFile.ReadIndex, entry => entry.Token, cancellation);

    public async Task<IReadOnlyList<TokenState>> ReadStatesAsync(string id, BackupSegment segment, CancellationToken cancellation) =>
        await ReadFileAsync(id, segment, segment.States, SegmentFile.ReadStates, state => state.Token, cancellation);

    /// <summary>The segments that have a file which is missing or has the wrong size. Reads no files.</summary>
    public Task<IReadOnlyList<BackupSegment>> FindIncompleteAsync(BackupManifest manifest, CancellationToken cancellation) =>
        FindChangedAsync(manifest, DateTimeOffset.MaxValue, cancellation);

    /// <summary>True if a listing shows that one of the backup's own files is archived. Reads no files.</summary>
    public async Task<bool> HasArchivedFilesAsync(BackupManifest manifest, CancellationToken cancellation) =>
        target.IsObjectStore && (await target.ListAsync(FolderOf(manifest.Id), cancellation)).Any(file => file.IsArchived);

    /// <summary>Like <see cref="FindIncompleteAsync"/>, but also finds files that were modified after a time.</summary>
    public async Task<IReadOnlyList<BackupSegment>> FindChangedAsync(
        BackupManifest manifest, DateTimeOffset since, CancellationToken cancellation)
    {
        var listed = (await target.ListAsync(FolderOf(manifest.Id), cancellation)).ToDictionary(file => file.Name);
        return [.. manifest.Segments.Where(segment => !segment.Files.All(IsUnchanged))];

        bool IsUnchanged(StoredFile file) =>
            listed.TryGetValue(FileName(manifest.Id, file), out var stored) && stored.Bytes == file.Bytes && stored.Modified <= since;
    }

    /// <summary>
    /// The segment files that no backup needs: those of deleted or abandoned backups, and those that an interrupted run of the given
    /// backup left behind. Names that this format does not use are never included.
    /// </summary>
    public async Task<IReadOnlyList<string>> FindUnusedAsync(BackupManifest latest, CancellationToken cancellation)
    {
        var others = (await ListIdsAsync(cancellation)).Where(id => id != latest.Id).ToHashSet();
        var used = latest.Files.Select(file => FileName(latest.Id, file)).ToHashSet();
        return [.. (await target.ListAsync(DataFolder, cancellation)).Select(listed => listed.Name).Where(IsUnused)];

        bool IsUnused(string name) => name.Split('/') is [_, var id, var file]
            && BackupId.IsValid(id)
            && StoredFile.IsChecksum(Path.ChangeExtension(file, null))
            && Path.GetExtension(file) is "" or DirectoryTarget.TemporarySuffix
            && !others.Contains(id)
            && !used.Contains(name);
    }

    private static string ManifestName(string id) => $"{ManifestFolder}/{id}";

    private static string FolderOf(string id) => $"{DataFolder}/{id}";

    private static string FileName(string id, StoredFile file) => $"{FolderOf(id)}/{file.Sha256}";

    /// <summary>With a key, an unencrypted manifest is rejected too, because anyone who can write to the target can forge one.</summary>
    private BackupManifest Decode(string name, byte[] bytes)
    {
        var body = ManifestCodec.BodyOf(bytes, out var isEncrypted);
        if (key is null && !isEncrypted) return ManifestCodec.DecodeJson(body);
        if (key is null) throw WrongKey("is encrypted", $"Name its key with {BackupKeyOption.Name}.");
        if (!isEncrypted) throw WrongKey("is not encrypted", "An unencrypted target cannot be used with a key.");
        return key.IsKeyOf(body)
            ? ManifestCodec.DecodeJson(key.Decrypt(body, name))
            : throw WrongKey("is encrypted with another key", "Use the target's key, or a new target for the new key.");

        CliException WrongKey(string problem, string nextStep) =>
            new(ExitCode.Failed, $"{name} in {target.Location} {problem}.", $"{nextStep} {ForeignAdvice}", WrongKeyError);
    }

    private Task WriteAsync(string name, BackupManifest manifest, CancellationToken cancellation) =>
        ManifestCodec.Encode(manifest, key is null ? null : json => key.Encrypt(json, name)) is var bytes
        && bytes.Length <= ManifestCodec.MaximumBytes
            ? target.WriteAsync(name, bytes, cancellation)
            : throw new CliException(
                ExitCode.Failed, $"The backup has {manifest.Segments.Count:N0} segments, which is more than a manifest can list.",
                "Back up the data directories instead.", "BackupTooLarge");

    private async Task<IReadOnlyList<T>> ReadFileAsync<T>(
        string id, BackupSegment segment, StoredFile? file, Func<ReadOnlyMemory<byte>, IReadOnlyList<T>> parse, Func<T, ulong> tokenOf,
        CancellationToken cancellation)
    {
        if (file is null) return [];
        try
        {
            var bytes = await target.ReadAsync(FileName(id, file), file.Bytes, cancellation)
                ?? throw new InvalidDataException("it is missing");
            if (bytes.Length != file.Bytes) throw new InvalidDataException($"it has {bytes.Length:N0} of its {file.Bytes:N0} bytes");
            if (StoredFile.Of(bytes) != file) throw new InvalidDataException("it does not match its checksum");
            var entries = parse(key is null ? bytes : key.Decrypt(bytes, FolderOf(id)));
            return tokenOf(entries[0]) >= segment.First && tokenOf(entries[^1]) <= segment.Last
                ? entries
                : throw new InvalidDataException("it has tokens outside its segment");
        }
        catch (InvalidDataException e)
        {
            throw Damaged(id, $"{FileName(id, file)} cannot be read, because {e.Message.TrimEnd('.')}");
        }
        catch (ArchivedObjectException)
        {
            throw Archived(id);
        }
    }
}
