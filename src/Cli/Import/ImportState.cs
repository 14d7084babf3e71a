using System.Text.Json;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>
/// The file that stores an import's position for <c>--resume</c>. It is replaced by a rename, so a crash leaves either the old or the new
/// position.
/// </summary>
internal sealed class ImportState
{
    public const string Extension = ".akkakv-import";

    public ImportState(string path) => Path = path;

    public string Path { get; }

    /// <summary>The position of an earlier import, or null if there is none.</summary>
    /// <exception cref="CliException">The file is not a valid import state file.</exception>
    public ImportPosition? Load()
    {
        try
        {
            var position = JsonSerializer.Deserialize<ImportPosition>(File.ReadAllBytes(Path), JsonSerializerOptions.Web);
            return position is { Lines: >= 0, Bytes: >= 0 } ? position : throw new JsonException("negative numbers");
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (JsonException exception)
        {
            throw new CliException(
                ExitCode.Failed,
                $"{Path} is not a valid import state file: {exception.Message}",
                "Delete it and import from the start.",
                "BadState");
        }
    }

    public void Save(ImportPosition position)
    {
        var fresh = Path + ".new";
        using (var file = PrivateFile.Recreate(fresh))
            JsonSerializer.Serialize(file, position, JsonSerializerOptions.Web);
        DirectoryEntries.Rename(fresh, Path);
    }

    public void Delete() => DirectoryEntries.Delete(Path);
}
