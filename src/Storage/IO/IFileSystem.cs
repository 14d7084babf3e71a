namespace AkkaKv.Storage;

/// <summary>
/// The file system abstraction through which all persistent data passes. Tests use it to drop, tear and reorder unsynced writes, to fail
/// any call and to simulate a full disk.
/// </summary>
/// <remarks>
/// Durability follows POSIX. A file's content survives a power loss once <see cref="IWritableFile.Sync"/> returns. Its name, and the
/// effects of <see cref="Rename"/>, <see cref="Link"/> and <see cref="Delete"/>, survive once <see cref="SyncDirectory"/> returns for its
/// directory. Every method reports OS errors as <see cref="IOException"/> or a derived type, such as <see cref="FileOpenException"/> if a
/// file cannot be opened or created. Paths are absolute or relative to the current directory, and use the platform's separators.
/// </remarks>
public interface IFileSystem
{
    /// <summary>Creates an empty file for appending. Throws <see cref="IOException"/> if the file exists.</summary>
    IWritableFile Create(string path);

    /// <summary>
    /// Opens an existing file to overwrite it from the start, without truncating it. Throws <see cref="FileNotFoundException"/> if it does
    /// not exist. After a power loss before <see cref="IWritableFile.Sync"/>, each sector holds either the old or the new data.
    /// </summary>
    IWritableFile Reuse(string path);

    /// <summary>Opens a file for positional reads. Throws <see cref="FileNotFoundException"/> if it does not exist.</summary>
    IReadableFile OpenRead(string path);

    /// <summary>True if a file of that name exists.</summary>
    bool FileExists(string path);

    /// <summary>
    /// True if the file is known to have no other hard link, so that overwriting it affects no other path. False if the OS cannot tell.
    /// </summary>
    bool HasOneName(string path);

    /// <summary>The names (without directory) of the files in a directory, in no particular order; empty if it does not exist.</summary>
    IReadOnlyList<string> ListFiles(string directory);

    /// <summary>Creates a directory and its missing parents, and makes their names durable; does nothing if it exists.</summary>
    void CreateDirectory(string directory);

    /// <summary>
    /// Removes the access of other users from the caller's entries in a directory and from everything below them, without following
    /// symbolic links. Does the same for the directory, unless it is shared: it has the sticky bit, other subdirectories or another owner.
    /// </summary>
    /// <param name="directory">An existing directory.</param>
    /// <param name="isOwned">Selects the caller's entries by name.</param>
    /// <returns>False if the permissions of one of those entries could not be changed.</returns>
    bool MakePrivate(string directory, Func<string, bool> isOwned) => true;

    /// <summary>Renames a file atomically, replacing any existing target. Durable after <see cref="SyncDirectory"/>.</summary>
    void Rename(string source, string target);

    /// <summary>
    /// Creates a hard link. Throws <see cref="FileNotFoundException"/> if the source does not exist, and <see cref="IOException"/> if the
    /// target exists or is on another file system. Durable after <see cref="SyncDirectory"/>.
    /// </summary>
    void Link(string source, string target);

    /// <summary>Deletes a file if it exists. Durable after <see cref="SyncDirectory"/>.</summary>
    void Delete(string path);

    /// <summary>
    /// Like <see cref="Delete"/>, but may free the space in pieces, and then calls <paramref name="pause"/> after each. Hard links and open
    /// readers keep the whole file.
    /// </summary>
    void DeleteGradually(string path, Action? pause) => Delete(path);

    /// <summary>Makes creations, renames and deletions in this directory durable.</summary>
    void SyncDirectory(string directory);

    /// <summary>
    /// Acquires an exclusive lock that is held until it is disposed or the process exits for any reason. Throws <see cref="IOException"/>
    /// if this or another process already holds it, or if the file system has no working locks.
    /// </summary>
    IDisposable Lock(string path);
}
