using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The admin token that a node writes to its data directory if it has no configured one and cannot trust local callers. Thread-safe.
/// </summary>
/// <remarks>
/// The directory's permissions decide who gets the token, which a proxy cannot imitate as it can a local address. The token ends once the
/// cluster has an administrator who must log in, so that a later copy of the disk gives no access to the running cluster.
/// </remarks>
internal sealed class GeneratedToken(IFileSystem files, NodeSettings settings)
{
    public const string FileName = "admin-token";

    private const int Digits = 48;

    private readonly Lock _gate = new();
    private volatile string _value = "";
    private volatile string? _failure;

    public string FilePath { get; } = Path.Combine(settings.DataDirectory, FileName);

    /// <summary>The token; empty while the node has none.</summary>
    public string Value => _value;

    /// <summary>Why the file could not be written or deleted; null if the last attempt succeeded.</summary>
    public string? Failure => _failure;

    /// <summary>Creates or ends the token as a policy requires. If the disk fails, the next call tries again.</summary>
    /// <param name="policy">The cluster's policy; null if the node has no ring yet.</param>
    public void Use(AccessPolicy? policy)
    {
        lock (_gate)
        {
            try
            {
                if (!IsNeeded(policy)) End();
                else if (_value.Length == 0) _value = Read() ?? Create();
                _failure = null;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                _failure = failure.Message;
            }
        }
    }

    private bool IsNeeded(AccessPolicy? policy)
    {
        if (settings.Security.AdminToken.Length > 0 || policy is { IsEnforcedWithAdmin: true }) return false;
        var isEnforced = policy is null ? settings.Cluster.StartsEnforced : policy.Mode == AccessMode.Enforced;
        return isEnforced || settings.Security.IsExposed;
    }

    private void End()
    {
        _value = "";
        if (files.FileExists(FilePath)) files.Delete(FilePath);
    }

    /// <summary>Returns the token of an earlier start, so that a restart does not interrupt a command; null if there is none.</summary>
    private string? Read()
    {
        if (!files.FileExists(FilePath)) return null;
        using var file = files.OpenRead(FilePath);
        var bytes = new byte[Digits];
        var token = Encoding.ASCII.GetString(bytes, 0, file.Read(0, bytes));
        return token.Length == Digits && token.All(char.IsAsciiHexDigit) ? token : null;
    }

    private string Create()
    {
        var token = RandomNumberGenerator.GetHexString(Digits, lowercase: true);
        CheckedFile.Replace(files, FilePath, Encoding.ASCII.GetBytes($"{token}\n"));
        return token;
    }
}
