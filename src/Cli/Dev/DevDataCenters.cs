namespace AkkaKv.Cli;

/// <summary>The data centers of a local cluster, to which its nodes belong in turn. They are saved for later runs.</summary>
internal static class DevDataCenters
{
    public const string Option = "--data-centers";

    private const int Limit = DevPlan.NodesLimit / DevPlan.DefaultNodeCount;

    /// <exception cref="CliException">The text is not a list of distinct names.</exception>
    public static string[] Parse(string text)
    {
        var names = text.Split(',', StringSplitOptions.TrimEntries);
        if (names.Length is < 2 or > Limit || names.Distinct().Count() < names.Length || !names.All(IsName))
            throw CliException.Usage($"{Option} needs 2 to {Limit} different names of letters, digits and hyphens, such as east,west.");
        return names;
    }

    /// <summary>Empty if the cluster was created without the option.</summary>
    public static string[] Load(string folder) => File.Exists(PathIn(folder)) ? File.ReadAllLines(PathIn(folder)) : [];

    public static void Save(DevPlan plan)
    {
        if (!Load(plan.Folder).SequenceEqual(plan.DataCenters)) PrivateFile.WriteLines(PathIn(plan.Folder), plan.DataCenters);
    }

    private static bool IsName(string name) => name.Length > 0 && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-');

    private static string PathIn(string folder) => Path.Combine(folder, "data-centers");
}
