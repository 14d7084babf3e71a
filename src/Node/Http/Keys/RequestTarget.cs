using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// A request's path and query, parsed from the raw target. Keys are arbitrary bytes, and ASP.NET Core's decoding would lose those that are
/// not valid UTF-8. As in HTML forms, a <c>+</c> is a space in the query, but not in the path.
/// </summary>
internal sealed class RequestTarget
{
    private readonly Dictionary<string, byte[]> _query = new(StringComparer.Ordinal);

    private RequestTarget()
    {
    }

    /// <summary>The decoded path after the route prefix, or null if there is none.</summary>
    public byte[]? PathKey { get; private set; }

    /// <summary>The names of the query's parameters.</summary>
    public IReadOnlyCollection<string> Parameters => _query.Keys;

    /// <summary>Parses a request target.</summary>
    /// <param name="raw">The target as the client sent it: path and query, or an absolute URL.</param>
    /// <param name="prefix">The route's path, without a trailing slash.</param>
    /// <param name="target">The result.</param>
    /// <param name="error">What is wrong with the target, if it cannot be parsed.</param>
    public static bool TryParse(string raw, string prefix, [NotNullWhen(true)] out RequestTarget? target, out string error)
    {
        target = null;
        var path = PathOf(raw).AsSpan();
        var question = path.IndexOf('?');
        var query = question < 0 ? [] : path[(question + 1)..].ToString().Replace('+', ' ').AsSpan();
        if (question >= 0) path = path[..question];

        // Routing matched the decoded, normalized path. The prefix is removed from the raw path, so it must appear there literally.
        if (!path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase) || (path.Length > prefix.Length && path[prefix.Length] != '/'))
        {
            error = $"The path must begin literally with {prefix}/, without percent-encoding or dots before the key.";
            return false;
        }

        var parsed = new RequestTarget();
        if (path.Length > prefix.Length + 1)
        {
            if (Decoded(path[(prefix.Length + 1)..]) is not { } key)
            {
                error = "The path contains a '%' that is not followed by two hex digits.";
                return false;
            }

            parsed.PathKey = key;
        }

        foreach (var range in query.Split('&'))
        {
            var pair = query[range];
            if (pair.IsEmpty) continue;
            var equals = pair.IndexOf('=');
            var name = (equals < 0 ? pair : pair[..equals]).ToString();
            if (Decoded(equals < 0 ? [] : pair[(equals + 1)..]) is not { } value)
            {
                error = $"The parameter '{name}' contains a '%' that is not followed by two hex digits.";
                return false;
            }

            if (!parsed._query.TryAdd(name, value))
            {
                error = $"The parameter '{name}' is given twice.";
                return false;
            }
        }

        target = parsed;
        error = "";
        return true;
    }

    /// <summary>The name of the first unknown parameter; null if all are known.</summary>
    public string? FirstParameterNotIn(ReadOnlySpan<string> known)
    {
        foreach (var (name, _) in _query)
        {
            if (!known.Contains(name)) return name;
        }

        return null;
    }

    /// <summary>The decoded value of a parameter; null if it is absent.</summary>
    public byte[]? BytesOf(string parameter) => _query.TryGetValue(parameter, out var bytes) ? bytes : null;

    /// <summary>The value of a parameter as text; null if it is absent.</summary>
    public string? TextOf(string parameter) => _query.TryGetValue(parameter, out var bytes) ? Encoding.UTF8.GetString(bytes) : null;

    private static string PathOf(string raw)
    {
        if (raw.StartsWith('/')) return raw;
        var authority = raw.IndexOf("://", StringComparison.Ordinal);
        var slash = authority < 0 ? -1 : raw.IndexOf('/', authority + 3);
        return slash < 0 ? "/" : raw[slash..];
    }

    private static byte[]? Decoded(ReadOnlySpan<char> text)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(text, bytes);
        if (!text.Contains('%')) return bytes;
        var length = 0;
        for (var at = 0; at < bytes.Length; at++)
        {
            if (bytes[at] != (byte)'%')
            {
                bytes[length++] = bytes[at];
                continue;
            }

            if (at + 2 >= bytes.Length || !char.IsAsciiHexDigit((char)bytes[at + 1]) || !char.IsAsciiHexDigit((char)bytes[at + 2]))
                return null;
            bytes[length++] = Convert.FromHexString([(char)bytes[at + 1], (char)bytes[at + 2]])[0];
            at += 2;
        }

        return bytes[..length];
    }
}
