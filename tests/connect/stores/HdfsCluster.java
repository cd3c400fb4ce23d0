import java.io.File;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

/** Runs a NameNode and a DataNode on 127.0.0.1 in the working directory. The argument is the NameNode's HTTP port. */
public class HdfsCluster {
    public static void main(String[] args) throws Exception {
        File directory = new File("data").getAbsoluteFile();
        new MiniDFSCluster.Builder(new Configuration(), directory)
            .nameNodeHttpPort(Integer.parseInt(args[0]))
            .format(!directory.exists())
            .build()
            .waitActive();
        System.out.println("ready");
        Thread.currentThread().join();
    }
}
