using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>Parses the values of command-line options. An invalid value throws <see cref="ArgumentException"/>.</summary>
internal static class OptionValue
{
    public static int Number(string text, int minimum = 1, int maximum = 1_000_000_000) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number >= minimum && number <= maximum
            ? number
            : throw new ArgumentException($"'{text}' must be an integer from {minimum} to {maximum}.");

    public static string ExistingFile(string path) => File.Exists(path)
        ? Path.GetFullPath(path)
        : throw new ArgumentException($"File {path} does not exist. Pass the path of akkakv.dll or of the akkakv executable.");
}
