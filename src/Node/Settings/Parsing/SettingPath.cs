namespace AkkaKv.Node;

/// <summary>Converts between a setting's path and its dotted key, such as <c>akkakv.http.port</c>.</summary>
internal static class SettingPath
{
    /// <summary>Joins a path into a key. Names that contain a dot, such as type names, are quoted.</summary>
    public static string KeyOf(IEnumerable<string> path) =>
        string.Join('.', path.Select(name => name.Length == 0 || name.Contains('.', StringComparison.Ordinal) ? $"\"{name}\"" : name));

    /// <summary>Splits a key that contains no quoted names.</summary>
    public static string[] Of(string key) => key.Split('.');
}
