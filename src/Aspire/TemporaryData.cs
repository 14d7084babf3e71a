using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>The directory of a cluster whose data lasts for one run. The app host disposes it after stopping its resources.</summary>
internal sealed partial class TemporaryData(ILogger<TemporaryData> logger) : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("akkakv-aspire-").FullName;

    public void Dispose()
    {
        try
        {
            Directory.Delete(Path, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogNotDeleted(logger, Path, e.Message);
        }
    }

    [LoggerMessage(LogLevel.Warning, "Cannot delete the temporary AkkaKv data in {Path}: {Cause}")]
    private static partial void LogNotDeleted(ILogger logger, string path, string cause);
}
